import * as quorate from "quorate";
import { expect, test, vi } from "vitest";
import addTests from "./threaded.cjs";

addTests({ test, expect, timers: vi }, quorate);
