/**
 * The streams that an app receives: the values of a key, and the lines of a split.
 *
 * A loop streams the items, so they need not fit into memory. An app may also treat them as an
 * array, where a plain iterable would silently give `undefined` for `length` or `[0]`. The first
 * use of such a member reads all items into an array, which serves every later use.
 *
 * The members of arrays come from a proxy at the end of the prototype chain, so a loop never
 * passes through it.
 */

type Member = string | symbol;

const isIndex = (name: Member): boolean => typeof name === 'string' && /^\d+$/u.test(name);
const isArrayMember = (name: Member): boolean => name in Array.prototype || isIndex(name);

export class LazyArray<T> implements Iterable<T> {
  readonly #source: Iterable<T>;
  #array: T[] | undefined;

  static {
    const arrayMembers: ProxyHandler<object> = {
      has: (_, name) => isArrayMember(name),
      get(target, name, self: object) {
        if (!(#source in self && isArrayMember(name))) return Reflect.get(target, name, self);
        const array = self.toJSON();
        const member: unknown = Reflect.get(array, name);
        return typeof member === 'function' ? member.bind(array) : member;
      },
      set: (target, name, value, self: LazyArray<unknown>) =>
        isArrayMember(name)
          ? Reflect.set(self.toJSON(), name, value)
          : Reflect.set(target, name, value, self),
      ownKeys() {
        throw new TypeError('for...in cannot read a stream; use for...of');
      },
    };
    Object.setPrototypeOf(LazyArray.prototype, new Proxy({}, arrayMembers));
  }

  constructor(source: Iterable<T>) {
    this.#source = source;
  }

  get [Symbol.isConcatSpreadable](): boolean {
    return true;
  }

  [Symbol.iterator](): Iterator<T> {
    return (this.#array ?? this.#source)[Symbol.iterator]();
  }

  /** Returns all items as an array, which is always the same one. */
  toJSON(): T[] {
    return (this.#array ??= this.readAll());
  }

  protected readAll(): T[] {
    return [...this.#source];
  }
}

/** It has helpers such as `map` and `toArray` from Node 22 on. */
const iteratorPrototype: object = Object.getPrototypeOf(Object.getPrototypeOf([].values()));
/** The helpers that return another iterator. */
const lazyHelpers: readonly string[] = ['map', 'filter', 'flatMap', 'take', 'drop'];

/** A lazy array whose source can be read only once. It is also an iterator, like that source. */
export class ValueStream<T> extends LazyArray<T> {
  #iterator: Iterator<T>;
  #state: 'unread' | 'streaming' | 'ended' | 'loaded' = 'unread';
  /** The iterator of the latest loop. */
  #reader: Reader<T> | undefined;

  static {
    for (const name of Object.getOwnPropertyNames(iteratorPrototype)) {
      if (name === 'constructor') continue;
      const helper = Reflect.get(iteratorPrototype, name);
      function value(this: ValueStream<unknown>, ...args: unknown[]): unknown {
        if (this.#state === 'loaded' && isArrayMember(name))
          return Reflect.get(Array.prototype, name).apply(this.toJSON(), args);
        const result = helper.apply(this[Symbol.iterator](), args);
        return lazyHelpers.includes(name) ? new ValueStream(result) : result;
      }
      Object.defineProperty(ValueStream.prototype, name, { value });
    }
  }

  constructor(source: IterableIterator<T>) {
    super(source);
    this.#iterator = source;
  }

  /** A loop may continue after `next`, but a second loop must not silently find nothing. */
  override [Symbol.iterator](): Iterator<T> {
    if (this.#state === 'loaded') return super[Symbol.iterator]();
    if (this.#state === 'ended' && this.#reader !== undefined) throw readTwiceError();
    if (this.#reader !== undefined) this.#reader.isReplaced = true;
    return (this.#reader = new Reader(this));
  }

  next(): IteratorResult<T> {
    const result = this.#iterator.next();
    if (this.#state !== 'loaded') this.#state = result.done === true ? 'ended' : 'streaming';
    return result;
  }

  return(value?: unknown): IteratorResult<T> {
    if (this.#state !== 'loaded') this.#state = 'ended';
    return this.#iterator.return?.(value) ?? { done: true, value };
  }

  protected override readAll(): T[] {
    if (this.#state !== 'unread') throw readTwiceError();
    const array = super.readAll();
    [this.#state, this.#iterator] = ['loaded', array.values()];
    return array;
  }
}

/** The iterator of one loop. It throws if a later loop has begun, which would steal its items. */
class Reader<T> implements Iterator<T> {
  isReplaced = false;
  readonly #stream: ValueStream<T>;

  static {
    Object.setPrototypeOf(Reader.prototype, iteratorPrototype);
  }

  constructor(stream: ValueStream<T>) {
    this.#stream = stream;
  }

  next(): IteratorResult<T> {
    if (this.isReplaced) throw readTwiceError();
    return this.#stream.next();
  }

  return(value?: unknown): IteratorResult<T> {
    return this.#stream.return(value);
  }
}

function readTwiceError(): TypeError {
  const remedy = 'begin with `const all = [...values]`, and use that array';
  return new TypeError(`the values of reduce are a stream that has already been read; ${remedy}`);
}
