const worker = new URL("./password-worker.js", import.meta.url);

/** What the thread for passwords evaluates. The bundle has the whole program: scripts/bundle/embedded.ts. */
export const passwordProgram: string = `import(${JSON.stringify(worker)})`;
