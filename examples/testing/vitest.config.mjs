// So that Vitest does not look for a configuration in the folders above.
export default { test: { include: ["vitest.test.mjs"] } };
