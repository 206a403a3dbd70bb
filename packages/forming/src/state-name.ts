/**
 * The name of the state file, which holds a `FolderState`. It is JSON under another extension, since tools
 * such as nodemon restart a program whenever a `*.json` file changes in its directory.
 */
export const stateName = "instance.state";
