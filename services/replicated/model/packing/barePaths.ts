/**
 * Keeps the tag of objects without a prototype ("bare" ones) from programs that read packed data as
 * JSON: custom connections, and the tools of operators. A client's command has plain objects, and
 * lists their paths in the field `bare`. Servers ignore that field below feature level 7.
 *
 * Limit: a bare object becomes an ordinary one if its only key starts with `$`, or if it is a whole
 * event, input or output and has a string `type`.
 */
import { hasFieldAnywhere, ownField, type Path } from './bufferPaths.js';
import { copyPacked, fieldsOf, looksTagged } from './pack.js';

/** Encodes a client's command. Apply `withBufferPaths` afterwards. */
export function withBarePaths<T extends object>(command: T): T {
  const bare: Path[] = [];
  const plain = withoutBareTags(command, bare);
  return bare.length === 0 ? command : { ...plain, bare };
}

/** The inverse of {@link withBarePaths}. It ignores a path that leads to no plain object. */
export function withBareTags<T>(command: T): T {
  const { bare } = Object(command) as { readonly bare?: unknown };
  if (!Array.isArray(bare)) return command;
  const copy = copyPacked(command);
  for (const path of bare.filter(Array.isArray) as Path[]) {
    const [holder, name] = [path.slice(0, -1).reduce<unknown>(ownField, copy), path.at(-1)!];
    const fields = ownField(holder, name) as object;
    if (Object(fields) !== fields || Array.isArray(fields)) continue;
    if (!looksTagged(Object.keys(fields))) Reflect.set(holder as object, name, { $object: fields });
  }
  return copy;
}

/** Returns packed data with plain objects, and adds their paths to `found`, inner ones first. */
export function withoutBareTags<T>(packed: T, found: Path[] = []): T {
  if (!hasFieldAnywhere(packed, '$object')) return packed;
  // The content of a remaining `$object` is a record whose only field looks like a tag.
  const visit = (value: unknown, path: Path, isEscaped: boolean): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (Array.isArray(value)) return value.map((it, n) => visit(it, [...path, `${n}`], false));
    const fields = isEscaped ? value : (fieldsOf(value) as object);
    const isTag = !isEscaped && looksTagged(Object.keys(fields));
    const entries = Object.entries(fields).map(([name, field]) => [
      name,
      visit(field, [...path, name], isTag && name === '$object'),
    ]);
    if (fields !== value) found.push(path);
    return Object.fromEntries(entries);
  };
  return visit(packed, [], false) as T;
}
