import { assert, at } from "@quorate/core";

/** What grows for as long as V8 finds more to compile: code, and its lists of what that code relies on. */
const compilerKinds: ReadonlySet<unknown> = new Set(["code", "hidden"]);

/** The bytes of all objects, arrays, strings and buffers in the text of a heap snapshot. */
export function dataBytesIn(text: string): number {
  const heap: unknown = JSON.parse(text);
  const fields = listIn(heap, "snapshot", "meta", "node_fields");
  const kinds = listIn(heap, "snapshot", "meta", "node_types", "0");
  const nodes = listIn(heap, "nodes");
  const [kindPlace, sizePlace] = [fields.indexOf("type"), fields.indexOf("self_size")];
  let bytes = 0;
  for (let start = 0; start < nodes.length; start += fields.length) {
    const kind = at(kinds, Number(nodes[start + kindPlace]));
    if (!compilerKinds.has(kind)) bytes += Number(nodes[start + sizePlace]);
  }
  return bytes;
}

function listIn(heap: unknown, ...path: readonly string[]): readonly unknown[] {
  const list = path.reduce<unknown>((part, name) => Reflect.get(Object(part), name), heap);
  assert(Array.isArray(list), "a heap snapshot has the lists that V8 has always written");
  return list;
}
