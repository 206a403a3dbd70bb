/** The JSON of the node that serves this page. Both are of one build, so its shape is taken on trust. */
export function trusted<T>(json: string): T {
  return JSON.parse(json) as T;
}
