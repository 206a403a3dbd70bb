// Stands for an agent that is loaded before the application. It prints a line wherever it is loaded.
process.getBuiltinModule("node:fs").writeSync(1, "an agent is loaded\n");
