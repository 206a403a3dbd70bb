/** What the thread for passwords evaluates. In the bundle, it is the whole program: scripts/bundle/embedded.ts. */
export const passwordProgram: string = `import(${JSON.stringify(new URL("./password-worker.js", import.meta.url))})`;
