/**
 * Placeholders stand for values that cannot be had outside the application, such as the exports of
 * a package that is not installed. Every operation on a placeholder yields another one. As a string
 * or a key, a placeholder leaves a mark, so a configuration shows where it depends on one.
 */

export interface Unknown {
  /** The expression that the placeholder stands for, such as `Events.Open`. */
  readonly name: string;
  /** Why the value is unknown, such as `react is not installed`. */
  readonly reason: string;
}

/** The reason of a placeholder that stands for an argument of a factory. */
export const parameterReason = 'it is a parameter';

/** Finds the real value at a path of properties below a placeholder. */
type Compute = (keys: readonly string[]) => unknown;

const unknowns = new WeakMap<object, Unknown>();
const computations = new WeakMap<object, Compute>();
/** The reasons by number. A mark holds the number, which survives changes of case. */
const reasons: string[] = [];
/** A mark is delimited by noncharacters, which Unicode reserves for internal use. */
const markPattern = /\ufdd0(\d+)\ufdd1([^\ufdd2]*)\ufdd2/gu;
/** Iterating a placeholder yields enough items for the usual destructuring of an array. */
const itemCount = 3;
const inspectKey = Symbol.for('nodejs.util.inspect.custom');

/** `compute` may find the real value, if {@link computedValueOf} asks for it or for a property. */
export function placeholder(name: string, reason: string, compute?: Compute): unknown {
  const mark = () => {
    if (!reasons.includes(reason)) reasons.push(reason);
    return `\ufdd0${reasons.indexOf(reason)}\ufdd1${name}\ufdd2`;
  };
  const item = () => placeholder(name, reason);
  // A bound function can be called and constructed, and has no property that a proxy must keep.
  // oxlint-disable-next-line no-extra-bind
  const target = function () {}.bind(undefined);
  // Node's console bypasses a proxy, and prints its target.
  Reflect.set(target, inspectKey, mark);
  const proxy: object = new Proxy(target, {
    get(_, key) {
      if (key === Symbol.toPrimitive || key === inspectKey || key === 'toJSON') return mark;
      if (key === Symbol.iterator) return () => Array.from({ length: itemCount }, item).values();
      if (typeof key === 'symbol' || key === 'then') return undefined;
      if (key === 'name') return mark();
      // The callback may add states, which must then carry the mark.
      if (key === 'forEach') return (visit: (...args: unknown[]) => void) => visit(item(), item());
      const computeProperty = compute && ((keys: readonly string[]) => compute([key, ...keys]));
      return placeholder(`${name}.${withoutMarks(key)}`, reason, computeProperty);
    },
    set: () => true,
    apply: () => placeholder(`${name}()`, reason),
    construct: () => item() as object,
    ownKeys: () => [mark()],
    getOwnPropertyDescriptor: () => ({ value: item(), enumerable: true, configurable: true }),
  });
  unknowns.set(proxy, { name, reason });
  if (compute !== undefined) computations.set(proxy, compute);
  return proxy;
}

/** Runs the application's code for the real value of a placeholder, if it has any. May throw. */
export function computedValueOf(value: object): unknown {
  return computations.get(value)?.([]);
}

export function isPlaceholder(value: unknown): boolean {
  return typeof value === 'function' && unknowns.has(value);
}

/** Describes a placeholder, or the first one that went into a string. */
export function unknownIn(value: unknown): Unknown | undefined {
  if (typeof value === 'function') return unknowns.get(value);
  if (typeof value !== 'string' || !/[\ufdd0-\ufdd2]/u.test(value)) return undefined;
  const [[, number, name = 'a value'] = []] = value.matchAll(markPattern);
  return { name, reason: reasons[Number(number)] ?? 'it comes from a placeholder' };
}

/** Replaces each mark with the name of its placeholder. */
export function withoutMarks(text: string): string {
  return text.replaceAll(markPattern, '$2');
}

/** The names that stand for unknown values in configurations. */
const unknownNames = new Set<unknown>();

/** Remembers that a name stands for an unknown value, and returns it. */
export function markUnknown(name: string): string {
  unknownNames.add(name);
  return name;
}

export function forgetUnknownNames(): void {
  unknownNames.clear();
}

/** Whether a value is a placeholder, depends on one, or is a name that stands for one. */
export function isUnknown(value: unknown): boolean {
  return unknownIn(value) !== undefined || unknownNames.has(value);
}
