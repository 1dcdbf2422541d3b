/**
 * Keeps two tags of packed data from readers that do not know them: earlier releases, custom
 * connections, and the tools of operators. A command has a plainer form of each such value, and
 * lists the paths in a field. Servers ignore that field below its feature level, so a sender need
 * not know the level.
 *
 * - A `Buffer` becomes `$bytes`, and is listed in `buffers` (level 5).
 * - An object without a prototype becomes a plain one, and is listed in `bare` (level 7).
 *
 * Limit: a bare object becomes an ordinary one if its only key starts with `$`, or if it is a whole
 * event, input or output and has a string `type`.
 */
import { copyPacked, fieldsOf, looksTagged, packedDepthMax } from './pack.js';

export type Path = readonly string[];
type JsonObject = Record<string, unknown>;

/** Both conversions return their argument if it is not of the expected form. */
interface HiddenTag {
  readonly name: string;
  /** The field of a command that lists the paths. */
  readonly field: string;
  hide(value: JsonObject): JsonObject;
  restore(value: JsonObject): JsonObject;
}

const buffer: HiddenTag = {
  name: '$buffer',
  field: 'buffers',
  hide: (it) => ('$buffer' in it && looksTagged(Object.keys(it)) ? { $bytes: it['$buffer'] } : it),
  restore(it) {
    const { $bytes, ...rest } = it;
    return typeof $bytes === 'string' ? { ...rest, $buffer: $bytes } : it;
  },
};

const bare: HiddenTag = {
  name: '$object',
  field: 'bare',
  hide: (it) => fieldsOf(it) as JsonObject,
  restore: (it) => (Array.isArray(it) || looksTagged(Object.keys(it)) ? it : { $object: it }),
};

/** Encodes a command for the log. `withBuffers` is the inverse. */
export const withBufferPaths = <T extends object>(command: T): T => withPaths(buffer, command);
export const withBuffers = <T>(command: T): T => withTags(buffer, command, Object(command).buffers);
export const withoutBuffers = <T>(packed: T): T => withoutTags(buffer, packed, []);

/** Encodes a client's command, before `withBufferPaths`. `withBareTags` is the inverse. */
export const withBarePaths = <T extends object>(command: T): T => withPaths(bare, command);
export const withBareTags = <T>(command: T): T => withTags(bare, command, Object(command).bare);
export const withoutBareTags = <T>(packed: T): T => withoutTags(bare, packed, []);

function withPaths<T extends object>(tag: HiddenTag, command: T): T {
  if (!hasFieldAnywhere(command, tag.name, 0)) return command;
  const paths: Path[] = [];
  const plain = withoutTags(tag, command, paths);
  return paths.length === 0 ? command : { ...plain, [tag.field]: paths };
}

/** Ignores a path that leads to no value of the expected form. */
function withTags<T>(tag: HiddenTag, command: T, paths: unknown): T {
  if (!Array.isArray(paths)) return command;
  const copy = copyPacked(command);
  for (const path of paths.filter(Array.isArray) as Path[]) {
    const [holder, name] = [path.slice(0, -1).reduce<unknown>(ownField, copy), path.at(-1)!];
    const value = ownField(holder, name);
    if (isObject(value)) Reflect.set(holder as object, name, tag.restore(value));
  }
  return copy;
}

/** Returns packed data without the tag, and adds its paths to `found`, inner ones first. */
function withoutTags<T>(tag: HiddenTag, packed: T, found: Path[]): T {
  if (!hasFieldAnywhere(packed, tag.name, 0)) return packed;
  const visit = (value: unknown, path: Path, isEscaped: boolean): unknown => {
    if (!isObject(value) || path.length > packedDepthMax) return value;
    const plain = isEscaped ? value : tag.hide(value);
    const copy = (Array.isArray(plain) ? [...plain] : { ...plain }) as JsonObject;
    const names = Object.keys(copy);
    // The content of a remaining `$object` is a record, even if its only field looks like a tag.
    const escapes = !isEscaped && names.length === 1 && names[0] === '$object';
    for (const name of names)
      if (isObject(copy[name])) copy[name] = visit(copy[name], [...path, name], escapes);
    if (plain !== value) found.push(path);
    return copy;
  };
  return visit(packed, [], false) as T;
}

/** A check that allocates nothing, since few commands have the tag in question. */
function hasFieldAnywhere(value: unknown, tag: string, depth: number): boolean {
  if (!isObject(value) || depth > packedDepthMax) return false;
  if (Array.isArray(value)) return value.some((item) => hasFieldAnywhere(item, tag, depth + 1));
  for (const name in value)
    if (name === tag || hasFieldAnywhere(value[name], tag, depth + 1)) return true;
  return false;
}

function ownField(holder: unknown, name: string): unknown {
  return isObject(holder) && Object.hasOwn(holder, name) ? holder[name] : undefined;
}

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null;
}
