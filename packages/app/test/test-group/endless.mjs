// Work that never ends, in a group that is never closed, with all defaults.
import { testGroup } from "quorate/testing";

const group = await testGroup();
group.stores[0].schedule("0 3 * * *", "stuck", () => new Promise(() => {}));
void group.stores[1].lead("boss", () => new Promise(() => {}));
await group.advance("4h");
console.log("done");
