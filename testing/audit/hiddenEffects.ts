/**
 * Decides whether code that a model does not run could affect the machine. It could if an actor, or
 * a changeable part of a context, is used for anything but a read.
 */

import { type ArgumentUse, argumentUsesOf, eachItem, freeUsesOf } from '../model/argumentUses.js';
import { isActor, isActorSystem, isMachine } from '../model/childActors.js';
import { type Closures, withoutMock } from './nodeClosures.js';

/** The methods of built-in classes that give away nothing, and those that give away members. */
const readingMethod = /^(?:test|includes|indexOf|join|has|get[A-Z]\w+|to\w*String|toJSON)$/u;
const copyingMethod =
  /^(?:at|get|map|filter|find\w*|some|every|forEach|reduce|slice|concat|keys|values|entries)$/u;
const writingMethod = /^(?:push|pop|shift|unshift|splice|sort|reverse|fill|add|set|delete|clear)$/u;
/** Matches a write to any member. Its object may be an alias that the analysis has lost. */
const memberWrite =
  /(?:\.\w+|\])\s*(?:\+\+|--|[-+*/|&?]*=(?![=>]))|\.(?:push|pop|splice)\(|\bdelete\s/u;

/** The longest chain of calls through which an argument is followed. */
const callDepthMax = 4;

/** Code `shares` an object with code that cannot be read. It `acts` by a write, or `sends`. */
export type Effect = 'none' | 'shares' | 'acts' | 'sends';

/** Returns what a call of `code` with `args` could do to an actor or to one of `contexts`. */
export function effectOf(
  code: unknown,
  args: readonly unknown[],
  contexts: readonly unknown[],
  closures: Closures,
): Effect {
  const escaped = escapesOf(withoutMock(code), args, closures, 0);
  if (escaped.length === 0) return 'none';
  const held = new Set(referencesIn(contexts));
  const exposed = escaped.filter(
    ({ item }) => canSend(item) || (held.has(item) && isChangeable(item)),
  );
  if (exposed.length === 0) return 'none';
  if (exposed.some(({ item }) => canSend(item))) return 'sends';
  return exposed.some(({ isWritten }) => isWritten) ? 'acts' : 'shares';
}

function escapesOf(
  code: unknown,
  args: readonly unknown[],
  closures: Closures,
  depth: number,
): { item: object; isWritten: boolean }[] {
  if (typeof code !== 'function') return [];
  const uses = argumentUsesOf(code).flatMap((use) =>
    use.kind === 'read' ? [] : valuesAt(args, use.path).map((value) => ({ use, value })),
  );
  return uses.flatMap(({ use, value }) => {
    if (Object(value) !== value || use.isReadOf?.(value as object) === true) return [];
    const method: unknown = use.kind === 'call' && Object(value)[use.name!];
    const text = typeof method === 'function' && String(withoutMock(method));
    // A callback in the context gets the context only as `this`.
    if (
      text &&
      !/\b(?:this|super|self|system|send|context|native code)\b/u.test(text) &&
      use.path.join() === '0,context'
    )
      return [];
    const isWritten =
      isWrite(use) ||
      memberWrite.test(String(code)) ||
      (typeof method === 'function' && freeUsesOf(method).some(isWrite));
    const callee = use.callee && withoutMock(closures.resolve(code, use.callee.path).value);
    if (
      typeof callee !== 'function' ||
      /^(?:class|get)\s/u.test(String(callee)) ||
      depth === callDepthMax
    )
      return referencesIn(escapedBy(use, value)).map((item) => ({ item, isWritten }));
    const { position } = use.callee!;
    if (callee === Object.assign && position === 0)
      return [{ item: value as object, isWritten: true }];
    return escapesOf(callee, [...Array.from({ length: position }), value], closures, depth + 1);
  });
}

function valuesAt(value: any, [key, ...keys]: readonly string[]): unknown[] {
  if (key === undefined) return [value];
  if (key === eachItem)
    return Array.isArray(value) ? value.flatMap((item) => valuesAt(item, keys)) : [];
  try {
    return valuesAt(value?.[key], keys);
  } catch {
    return [value]; // A getter has thrown, which the code may never call in this state.
  }
}

function isWrite({ kind, name = '' }: ArgumentUse): boolean {
  return kind === 'write' || (kind === 'call' && writingMethod.test(name));
}

/** Returns the part of `value` that a use of it may change or give away. */
function escapedBy({ kind, name = '' }: ArgumentUse, value: any): unknown {
  if (kind === 'read') return undefined;
  if (kind === 'escape' || kind === 'write' || typeof value !== 'object' || value === null)
    return value;
  if (kind === 'call' && typeof value[name] !== 'function') return undefined;
  const isBuiltIn = Array.isArray(value) || value instanceof RegExp || hasInternalState(value);
  if (isBuiltIn && readingMethod.test(name)) return undefined;
  if (kind === 'call' && !(isBuiltIn && copyingMethod.test(name))) return value;
  return value instanceof Map || value instanceof Set ? [...value] : Object.values(value);
}

/** Returns the objects and functions in a value, without calling a getter or entering an actor. */
export function referencesIn(value: unknown): object[] {
  const found = new Set<object>();
  const add = (part: unknown): unknown =>
    Object(part) === part && part !== globalThis && found.add(part as object);
  add(value);
  for (const item of found) {
    if (typeof item === 'function' || canSend(item) || isMachine(item) || ArrayBuffer.isView(item))
      continue;
    if (item instanceof Map || item instanceof Set)
      for (const entry of item.entries()) entry.forEach(add);
    for (const key of Reflect.ownKeys(item)) add(Object.getOwnPropertyDescriptor(item, key)?.value);
  }
  return [...found];
}

/** Whether a value is an actor or an actor system. */
export function canSend(value: object): boolean {
  return isActor(value) || isActorSystem(value);
}

function hasInternalState(value: object): boolean {
  return value instanceof Map || value instanceof Set || value instanceof Date;
}

function isChangeable(value: object): boolean {
  return typeof value === 'function' || hasInternalState(value) || !Object.isFrozen(value);
}
