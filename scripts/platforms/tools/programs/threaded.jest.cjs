require("./threaded.cjs")({ test, expect, timers: jest }, require("quorate"));
