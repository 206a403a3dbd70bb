import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { presentReport, reportPath } from "./api/check.ts";
import { root } from "./tree.ts";

// `npm run api`: accepts the interface that the bundle has now.
writeFileSync(join(root, reportPath), presentReport());
console.log(`Wrote ${reportPath}. Read its diff before you commit it.`);
