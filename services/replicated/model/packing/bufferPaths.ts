/**
 * Carries the class of a `Buffer` through the log in a form that earlier releases can read. A
 * command has `$bytes` in place of each `$buffer`, and lists their paths in the field `buffers`.
 * Servers ignore that field below feature level 5, so a sender need not know the level.
 */
import { copyPacked, packedDepthMax } from './pack.js';

export type Path = readonly string[];
type JsonObject = Record<string, unknown>;

/** Encodes a command for the log. */
export function withBufferPaths<T extends object>(command: T): T {
  if (!hasFieldAnywhere(command, '$buffer')) return command;
  const buffers = findBuffers(command);
  return buffers.length === 0 ? command : { ...retag(command, buffers, '$buffer'), buffers };
}

/** The inverse of {@link withBufferPaths}. It ignores a path that leads to no `$bytes`. */
export function withBuffers<T>(command: T): T {
  const { buffers } = Object(command) as { readonly buffers?: unknown };
  if (!Array.isArray(buffers)) return command;
  return retag(command, buffers.filter(Array.isArray), '$bytes');
}

/** Turns each `Buffer` in packed data into a `Uint8Array`, for a reader that has no `Buffer`. */
export function withoutBuffers<T>(packed: T): T {
  const buffers = findBuffers(packed);
  return buffers.length === 0 ? packed : retag(packed, buffers, '$buffer');
}

/** A check that allocates nothing, since few commands have the tag in question. */
export function hasFieldAnywhere(value: unknown, tag: string, depth = 0): boolean {
  if (typeof value !== 'object' || value === null || depth > packedDepthMax) return false;
  if (Array.isArray(value)) return value.some((item) => hasFieldAnywhere(item, tag, depth + 1));
  for (const name in value) {
    if (name === tag || hasFieldAnywhere((value as JsonObject)[name], tag, depth + 1)) return true;
  }
  return false;
}

function findBuffers(
  value: unknown,
  path: string[] = [],
  found: Path[] = [],
  isEscaped = false,
): Path[] {
  if (typeof value !== 'object' || value === null || path.length > packedDepthMax) return found;
  const names = Object.keys(value);
  // The content of `$object` is a record whose only field looks like a tag.
  const isTag = names.length === 1 && !isEscaped;
  if (isTag && names[0] === '$buffer') found.push([...path]);
  for (const name of names) {
    path.push(name);
    findBuffers((value as JsonObject)[name], path, found, isTag && name === '$object');
    path.pop();
  }
  return found;
}

/** Returns a copy in which the objects at `paths` have the other of the two tags. */
function retag<T>(packed: T, paths: readonly Path[], from: '$buffer' | '$bytes'): T {
  const copy = copyPacked(packed);
  for (const path of paths) {
    const tagged = path.reduce<unknown>(ownField, copy) as JsonObject;
    const base64 = ownField(tagged, from);
    if (typeof base64 !== 'string') continue;
    Reflect.deleteProperty(tagged, from);
    tagged[from === '$bytes' ? '$buffer' : '$bytes'] = base64;
  }
  return copy;
}

export function ownField(holder: unknown, name: string): unknown {
  const isOwn = typeof holder === 'object' && holder !== null && Object.hasOwn(holder, name);
  return isOwn ? (holder as JsonObject)[name] : undefined;
}
