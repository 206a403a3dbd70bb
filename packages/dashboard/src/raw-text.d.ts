/** The text of a file, as the bundler and the tests provide it. */
declare module "*?raw" {
  const text: string;
  // oxlint-disable-next-line import/no-default-export -- the bundlers give it no other name
  export default text;
}
