import { render } from "preact";

new Worker(new URL("assets/dashboard-worker.js", document.baseURI), {
  type: "module",
}).addEventListener("message", ({ data }) => render(<main>{String(data)}</main>, document.body));
