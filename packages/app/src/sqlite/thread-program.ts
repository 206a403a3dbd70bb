const main = new URL("./thread-main.ts", import.meta.url);

/** What a thread for SQLite evaluates. The bundle has the whole program: scripts/bundle/embedded.ts. */
export const sqliteProgram: string = `import(${JSON.stringify(main)})`;
