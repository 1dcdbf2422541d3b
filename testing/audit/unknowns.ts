/**
 * Taint tracking for the values that a dry run does not know, and a search of the branches on them.
 *
 * Data from outside, such as an unlisted payload or the result of a skipped call, is taken to have
 * the members that the code reads. The exception is the result of a lookup such as `find`. Code may
 * drop it, pass it on, print it or test it, but reading a member of an untested one throws.
 *
 * Invariant: a run that has met an unknown value is not exact, so it can refute but never prove.
 */
import { Branches } from './branches.js';
import { oneOf, textOf } from './builtIns.js';

/** The members of promises, subscriptions and timers, and those that printing reads. */
const handleMember = oneOf`then catch finally pipe subscribe unsubscribe unref toJSON`;
const mayFindNothing = oneOf`at nth head first last get find findLast match exec (?:min|max)By`;
/** The functions whose purpose is to throw on a wrong argument. */
const validates = oneOf`parse assert\w* invariant validate\w* verify\w* BigInt`;
/** The functions that call back later, or with data of their own. */
const keepsCallback = oneOf`then catch finally on(?:ce|[A-Z]\w+)? off subscribe \w+Listener set\w*
  request\w+ queueMicrotask`;

/** The condition that decides whether the clock and random numbers are unknown in a run. */
const sourceCondition = 'source';
/** Ends a loop that only a `break` on an unknown condition would leave. */
const decisionsMax = 10_000;

type Comparison = (left: unknown, right: unknown) => boolean;

interface Unknown {
  /** Whether the value may be null or undefined. */
  mayBeMissing: boolean;
  /** Whether its members may be. */
  readonly isResult: boolean;
  /** The expression that gave it. */
  label?: string;
  /** The value that it has replaced. Pure built-ins such as `URL` get it, if it is a string. */
  readonly sample?: unknown;
  members?: ReadonlyMap<PropertyKey, unknown>;
  isCalled?: boolean;
}

/** Code depends on an unknown value in a way that may throw. The message ends with a remedy. */
export class UnprovenError extends Error {}

export class Unknowns {
  readonly #values = new WeakMap<object, Unknown>();
  /** Grows whenever code meets an unknown value. An expression during which it grows is tainted. */
  uses = 0;
  /** The outside data that may change, by its name in the code. */
  outsideNames: readonly string[] = [];
  /** Stands for data from outside. */
  readonly outside: any = this.#data();
  /** The payloads that stand in for those of the events that the test does not list. */
  readonly payloads = new WeakMap();
  /** The unknown values that the conditions of this run have tested. */
  tested: object[] = [];
  #isExact = true;
  readonly #branches = new Branches();
  /** The outside data that this run has read, by name. */
  readonly #named = new Map<PropertyKey, unknown>();
  readonly #rounds = new Map<string, number>();

  /** Repeats `run` for each outcome of its unknown conditions. Returns whether all were exact. */
  explore(run: () => boolean): boolean {
    this.#isExact = true;
    this.#branches.explore(() => {
      this.tested = [];
      this.#rounds.clear();
      this.#named.clear();
      if (!run()) this.#isExact = false;
    });
    return this.#isExact;
  }

  has(value: any): boolean {
    return this.#values.has(value);
  }

  /** Returns the result of a skipped call, after it has tried the callbacks among `args`. */
  call(name: string, args: readonly unknown[], item = () => this.#data()): unknown {
    this.#use();
    if (keepsCallback.test(name)) return this.#data();
    for (const it of args)
      if (typeof it === 'function' && !/^class\b|\[native code\]/u.test(textOf(it)))
        it(item(), item());
    return mayFindNothing.test(name) ? this.#result() : this.#data();
  }

  /** Returns new unknown data. */
  vary(sample?: unknown): unknown {
    this.#use();
    return this.#data(sample);
  }

  /** Returns unknown data that stays the same within a run, as long as `sample` does. */
  named(name: PropertyKey, sample?: unknown): unknown {
    const earlier = this.#values.get(this.#named.get(name) as object);
    if (earlier === undefined || earlier.sample !== sample)
      this.#named.set(name, this.#data(sample));
    this.#use();
    return this.#named.get(name);
  }

  /** Returns plain values for the members that code has used of an unknown value. */
  examplesOfMembers(value: any): Record<string, unknown> {
    return Object.fromEntries(
      [...this.#values.get(value)!.members!]
        .filter(([key]) => typeof key === 'string' && key !== 'toJSON')
        .map(([key, it]) => [key, this.#exampleOf(it)]),
    );
  }

  #exampleOf(value: any): unknown {
    if (this.#values.get(value)!.isCalled === true) return () => {};
    const parts = Object.entries(this.examplesOfMembers(value));
    const items = parts.filter(([key]) => /^\d+$/u.test(key));
    if (items.length > 0) return Object.assign([], Object.fromEntries(items));
    const fits = (example: any) =>
      parts.every(([key, it]) => typeof example[key] === (key === 'length' ? 'number' : typeof it));
    return ['1', 1, [], new Date(0)].find(fits) ?? Object.fromEntries(parts);
  }

  // Rewritten code calls the next seven methods with `uses` before an expression, and its value.

  /** A real value shows the errors of its type, and an unknown one those of the other branches. */
  readSource(_: number, value: unknown, fixedValue = value): unknown {
    return this.#branches.choose(sourceCondition) ? this.vary() : fixedValue;
  }

  readOutside(_: number, value: unknown, name: string): unknown {
    return Object(value) !== value && this.outsideNames.includes(name)
      ? this.named(name, value)
      : value;
  }

  derive(before: number, value: any, label: string, operation: string): unknown {
    const unknown = this.#values.get(value);
    if (unknown === undefined && this.uses === before) return value;
    this.#use();
    if (validates.test(operation))
      throw new UnprovenError(`${label} did not run on real data; catch its error`);
    if (unknown !== undefined) {
      unknown.label ??= label;
      return value;
    }
    if (value === undefined || value === null || mayFindNothing.test(operation))
      return this.#create({ mayBeMissing: true, isResult: true, label });
    if (Array.isArray(value) && !/^(?:map|entries)$/u.test(operation))
      return this.#create({ mayBeMissing: false, isResult: true, label });
    if (value instanceof Date) return this.#data();
    return Object(value) === value ? value : this.#data(value);
  }

  /** Returns undefined in the runs in which an unknown value fails `test`. */
  decide(before: number, value: unknown, condition: string, test: Comparison): unknown {
    if (!this.has(value)) return value;
    return this.compare(before, [value, undefined], condition, test) ? value : undefined;
  }

  /** Returns the case of a `switch` that an unknown value equals in this run. */
  select(before: number, value: unknown, condition: string, cases: () => unknown[]): unknown {
    if (!this.has(value)) return value;
    for (const [index, it] of cases().entries())
      if (!this.compare(before, [value, it], `${condition} ${index}`, (a, b) => a !== b)) return it;
    return value;
  }

  compare(before: number, [left, right]: any[], condition: string, test: Comparison): boolean {
    const isLeft = this.has(left);
    const [value, other] = isLeft ? [left, right] : [right, left];
    const unknown = this.#values.get(value);
    if (unknown === undefined) return test(left, right);
    this.#isExact = false;
    this.uses = before;
    if (this.tested.push(value) > decisionsMax)
      throw new UnprovenError('it has a loop on an unknown value; bound the loop');
    if (Object(other) === other || typeof other === 'symbol')
      return this.#branches.choose(condition);
    const holds = (it: unknown) => (isLeft ? test(it, other) : test(other, it));
    const outcome = this.#branches.decide(value, condition, holds, other);
    if (holds(undefined) !== outcome || holds(null) !== outcome) unknown.mayBeMissing = false;
    return outcome;
  }

  discard(before: number): void {
    this.uses = before;
  }

  /** Ends a loop after two rounds, if its condition has added to `tested`. */
  repeat(testedCount: number, value: unknown, loop: string): unknown {
    if (this.tested.length === testedCount || !value) return value;
    for (const it of this.tested.slice(testedCount)) this.#branches.forget(it);
    const round = ((this.#rounds.get(loop) ?? 0) + 1) % 3;
    this.#rounds.set(loop, round);
    return round > 0;
  }

  #use(): void {
    this.uses++;
    this.#isExact = false;
  }

  #data(sample?: unknown): any {
    return this.#create({ mayBeMissing: false, isResult: false, sample });
  }

  #result(): unknown {
    return this.#create({ mayBeMissing: true, isResult: true });
  }

  /** `name` is the key under which another unknown value holds this one. */
  #create(unknown: Unknown, name = ''): unknown {
    const { isResult } = unknown;
    const members = new Map<PropertyKey, unknown>();
    unknown.members = members;
    const part = (key?: string) => this.#create({ mayBeMissing: isResult, isResult }, key);
    const access = (key: PropertyKey): true => {
      this.#use();
      const needsObject =
        typeof key === 'string' ? !handleMember.test(key) : key === Symbol.iterator;
      if (unknown.mayBeMissing && needsObject)
        throw new UnprovenError(
          `it uses \`${String(key)}\` of ${unknown.label ?? 'a value'}, which may be missing; ` +
            'test that value first',
        );
      return true;
    };
    const proxy: any = new Proxy(Object.bind(undefined), {
      get(_, key) {
        access(key);
        if (key === Symbol.toPrimitive)
          return () => (typeof unknown.sample === 'string' ? unknown.sample : 1);
        if (key === Symbol.iterator) return () => [proxy[0], proxy[1]].values();
        if (!members.has(key)) members.set(key, part(String(key)));
        return members.get(key);
      },
      set: (_, key) => {
        this.#branches.forget(members.get(key) as object);
        return access(key);
      },
      has: (_, key) => access(key),
      ownKeys: (target) => access('keys') && Reflect.ownKeys(target),
      apply: (_, __, args) => {
        unknown.isCalled = true;
        if (name === '') access('call');
        return this.call(name, args, part);
      },
      construct: () => access('constructor') && this.#data(),
    });
    this.#values.set(proxy, unknown);
    return proxy;
  }
}
