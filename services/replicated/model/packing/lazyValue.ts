/**
 * An array or a record of a stored state that is parsed when code first touches it.
 *
 * In packed data, the `LazyValue` itself stands for its JSON. `unpack` replaces it with its proxy,
 * and `pack` changes the proxy back if it is still untouched. Each step has its own lazy values,
 * so it may change them in place.
 *
 * Invariant: until `isTouched`, no code has had a way to change the value or any part of it.
 */
import type { Range } from './jsonRanges.js';

/** The text of which lazy values are parts. */
export interface LazySource {
  /** Returns a fresh copy of a value, without lazy parts. */
  copyOf(lazy: LazyValue): object;
  holdsDate(lazy: LazyValue): boolean;
  /** Adds the items or fields of a value to its target. They may be lazy themselves. */
  fill(lazy: LazyValue): void;
}

const self = Symbol('lazyValue');
/** `console.log` reads a proxy's target without calling a trap, but it calls this method. */
const inspect = Symbol.for('nodejs.util.inspect.custom');

function touchForInspection(this: object): object {
  Reflect.ownKeys(this);
  return this;
}

/** Spreads a list without calling a trap twice for each item. An iterator never shows its array. */
function values(this: object): ArrayIterator<unknown> {
  const lazy = (this as Record<symbol, unknown>)[self];
  const isProxy = lazy instanceof LazyValue && lazy.proxy === this;
  return Array.prototype.values.call(isProxy ? lazy.touch() : this);
}

/** The methods below `touch` are the traps of the proxy. */
export class LazyValue implements ProxyHandler<object> {
  readonly source: LazySource;
  readonly range: Range;
  /** The nesting depth of its holder in the stored context. */
  readonly depth: number;
  /** No code but `pack` gets the target, so each object has one identity in a step. */
  readonly target: object;
  readonly proxy: object;
  isTouched = false;

  constructor(source: LazySource, range: Range, depth: number, isArray: boolean) {
    const target: Record<symbol, unknown> = isArray ? ([] as never) : {};
    target[inspect] = touchForInspection;
    this.source = source;
    this.range = range;
    this.depth = depth;
    this.target = target;
    this.proxy = new Proxy(target, this);
  }

  /** Returns the lazy value of `source` whose proxy is `value`. */
  static of(value: object, source: LazySource): LazyValue | undefined {
    const lazy = (value as Record<symbol, unknown>)[self];
    // The application's own proxy, or an object that inherits from this one, may pass the key on.
    const isOwn = lazy instanceof LazyValue && lazy.proxy === value && lazy.source === source;
    return isOwn ? lazy : undefined;
  }

  /** Only the source can encode it. */
  toJSON(): never {
    throw new TypeError('a lazy value is not JSON');
  }

  touch(): object {
    if (this.isTouched) return this.target;
    this.isTouched = true;
    Reflect.deleteProperty(this.target, inspect);
    this.source.fill(this);
    return this.target;
  }

  get(_: object, key: string | symbol, receiver: unknown): unknown {
    if (key === self) return this;
    const value: unknown = Reflect.get(this.touch(), key, receiver);
    const isIteration = key === Symbol.iterator || key === 'values';
    return isIteration && value === Array.prototype.values ? values : value;
  }

  set(_: object, key: string | symbol, value: unknown, receiver: unknown): boolean {
    return Reflect.set(this.touch(), key, value, receiver);
  }

  has(_: object, key: string | symbol): boolean {
    return Reflect.has(this.touch(), key);
  }

  ownKeys(): (string | symbol)[] {
    return Reflect.ownKeys(this.touch());
  }

  getOwnPropertyDescriptor(_: object, key: string | symbol): PropertyDescriptor | undefined {
    return Reflect.getOwnPropertyDescriptor(this.touch(), key);
  }

  defineProperty(_: object, key: string | symbol, descriptor: PropertyDescriptor): boolean {
    return Reflect.defineProperty(this.touch(), key, descriptor);
  }

  deleteProperty(_: object, key: string | symbol): boolean {
    return Reflect.deleteProperty(this.touch(), key);
  }

  preventExtensions(): boolean {
    return Reflect.preventExtensions(this.touch());
  }

  setPrototypeOf(_: object, prototype: object | null): boolean {
    return Reflect.setPrototypeOf(this.touch(), prototype);
  }
}
