/**
 * Keys by which checkers compare a user's values. JSON is no such key: it merges `undefined`, `NaN`
 * and `null`, a date and its text, and all maps.
 */

export interface ValueKey {
  /** Equal for two values of the same structure. */
  readonly text: string;
  /** Each occurrence of an object, function or symbol. The text does not show their identities. */
  readonly references: readonly unknown[];
  /** The names of the classes whose instances hold more than the text shows. */
  readonly opaque: readonly string[];
}

/** Matches text that needs no escapes. Quoting it is several times faster than `JSON.stringify`. */
const plainTextPattern = /^[\w .:-]*$/u;

/** Returns the key of a value. `replace` may return what stands for an object. */
export function valueKey(root: unknown, replace?: (value: object) => unknown): ValueKey {
  const references: unknown[] = [];
  const opaque: string[] = [];
  const enclosing: object[] = [];
  /** After a cycle, the position of each object that enclosed it or comes later. */
  let positions: Map<object, number> | undefined;
  const textOf = (value: unknown): string => {
    if (typeof value === 'string')
      return plainTextPattern.test(value) ? `"${value}"` : JSON.stringify(value);
    if (typeof value === 'bigint') return `${value}n`;
    if (typeof value === 'function' || typeof value === 'symbol') {
      references.push(value);
      return typeof value + JSON.stringify(String(value));
    }
    if (typeof value !== 'object' || value === null)
      return Object.is(value, -0) ? '-0' : String(value);
    references.push(value);
    if (positions === undefined && enclosing.includes(value))
      positions = new Map(enclosing.map((item, index) => [item, index]));
    if (positions?.has(value) === true) return `@${positions.get(value)}`;
    positions?.set(value, positions.size);
    enclosing.push(value);
    const replacement = replace?.(value);
    const text = replacement === undefined ? objectText(value) : `<${textOf(replacement)}>`;
    enclosing.pop();
    return text;
  };
  const objectText = (value: object): string => {
    const { name, base, isOpaque: hidesState } = classOf(Object.getPrototypeOf(value));
    if (hidesState) opaque.push(name);
    if (name === 'Array' && Array.isArray(value) && Object.keys(value).length === value.length)
      return `[${value.map(textOf).join()}]`;
    const contents = base === 'Object' ? '' : contentsByClass.get(base)!(value).map(textOf).join();
    let text = `${name}(${contents}){`;
    // In V8, `Reflect.ownKeys` is several times slower than these two calls.
    const keys: PropertyKey[] = hidesState ? Object.keys(value) : Object.getOwnPropertyNames(value);
    if (!hidesState) for (const symbol of Object.getOwnPropertySymbols(value)) keys.push(symbol);
    for (const key of keys)
      if (key !== 'stack' || base !== 'Error')
        text += `${textOf(key)}:${textOf(Reflect.get(value, key))},`;
    return `${text}}`;
  };
  return { text: textOf(root), references, opaque };
}

/** Whether only its identity tells one of a key's `references` from others with the same text. */
export function isOpaque(reference: unknown): boolean {
  return typeof reference !== 'object' || classOf(Object.getPrototypeOf(reference)).isOpaque;
}

/** The built-in classes that can be compared, and what they hold besides their own properties. */
const contentsByClass = new Map<string, (value: any) => readonly unknown[]>([
  ['Object', () => []],
  ['Array', () => []],
  ['TypedArray', () => []],
  ['Error', () => []],
  ['Map', (map) => [...map].flat()],
  ['Set', (set) => [...set]],
  ['Date', (date) => [Number(date)]],
  ['ArrayBuffer', (buffer) => [new Uint8Array(buffer).join()]],
  ['RegExp', (pattern) => [String(pattern)]],
  ['URL', (url) => [String(url)]],
  ['URLSearchParams', (parameters) => [String(parameters)]],
  ['Temporal', (time) => [String(time)]],
]);

interface ClassFacts {
  readonly name: string;
  /** The nearest ancestor in `contentsByClass`. Its name is the same in every realm. */
  readonly base: string;
  readonly isOpaque: boolean;
}

const classes = new WeakMap<object, ClassFacts>();

/** Matches a class with private fields, as written or as a compiler has lowered them. */
const privateFieldPattern = /\.#|_(?:class_?)?private|\.set\(this\b/iu;

function classOf(prototype: object | null): ClassFacts {
  if (prototype === null) return { name: '', base: 'Object', isOpaque: false };
  return classes.get(prototype) ?? classes.set(prototype, examineClass(prototype)).get(prototype)!;
}

function examineClass(prototype: object): ClassFacts {
  const parent = classOf(Object.getPrototypeOf(prototype));
  if (!Object.hasOwn(prototype, 'constructor')) return { ...parent, isOpaque: true };
  const { name } = prototype.constructor;
  const source = String(prototype.constructor);
  const isNative = source.includes('[native code]');
  // Node writes web classes such as `URL` in JavaScript, but gives each its tag.
  const tag: unknown = Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag)?.value;
  const isBuiltIn = isNative || tag === name;
  if (isNative && tag === `Temporal.${name}`) return { name, base: 'Temporal', isOpaque: false };
  if (isBuiltIn && contentsByClass.has(name)) return { name, base: name, isOpaque: false };
  const hidesState = isBuiltIn ? parent.base === 'Object' : privateFieldPattern.test(source);
  return { name, base: parent.base, isOpaque: parent.isOpaque || hidesState };
}

/**
 * Returns the key of a state machine's result. As in JSON, classes and undefined fields do not
 * count. Maps, sets and numbers such as `NaN` do.
 */
export function resultKey(result: unknown): string | undefined {
  return JSON.stringify(result, function (this: Record<string, unknown>, key, value: unknown) {
    const original = this[key];
    if (original instanceof Uint8Array) return `bytes ${original.join()}`;
    if (value instanceof Map || value instanceof Set)
      return `entries ${Array.from(value as Set<unknown>, (item) => String(resultKey(item)))
        .sort()
        .join()}`;
    const isTagged =
      typeof value === 'number'
        ? !Number.isFinite(value)
        : typeof value === 'string' || typeof value === 'bigint';
    return isTagged ? `${typeof value} ${String(value)}` : value;
  });
}
