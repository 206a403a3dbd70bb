import { afterAll } from "vitest";
import { closeBrowser } from "./running-browser.ts";

// Test files share the modules that they import. Only this one runs again for each of them.
afterAll(closeBrowser);
