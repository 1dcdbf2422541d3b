/**
 * Taint tracking for the values that a dry run does not know, and a search of the branches on them.
 *
 * The result of a skipped call may be anything. Code may drop it, pass it on, print it or test it,
 * but reading a member of an untested result throws. Data from outside, such as an unlisted payload
 * or a browser's global, is taken to have the members that the code reads.
 *
 * Invariant: a run that has met an unknown value is not exact, so it can refute but never prove.
 */
import { oneOf, textOf } from './builtIns.js';

/** The members of promises, subscriptions and timers, and those that printing reads. */
const handleMember = oneOf`then catch finally pipe subscribe unsubscribe unref toJSON`;
/** The functions that return a date, or a part of a logger, metric, socket or store. */
const returnsObject = oneOf`now dayjs moment child labels to status getState`;
/** The built-in methods that always return a value. */
const alwaysReturns = oneOf`to[A-Z]\w+ trim\w* pad\w+ replace\w* slice substring split join map
  filter charAt get(?:UTC)?(?:Time|FullYear|Month|Date|Day|Hours|Minutes|Seconds)`;
const mayFindNothing = oneOf`at get find findLast match exec (?:min|max)By`;
/** The functions whose purpose is to throw on a wrong argument. */
const validates = oneOf`parse assert\w* invariant validate\w* verify\w* BigInt`;
/** The functions that call back later, or with data of their own. */
const keepsCallback = oneOf`then catch finally on(?:ce|[A-Z]\w+)? off subscribe \w+Listener set\w*
  request\w+ queueMicrotask`;

const runsMax = 256;
/** The condition that decides whether the clock and random numbers are unknown in a run. */
const sourceCondition = -1;
/** Ends a loop that only a `break` on an unknown condition would leave. */
const decisionsMax = 10_000;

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

/** Code depends on an unknown value in a way that may throw. */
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
  #isExact = true;
  /** The outcome of each condition in this run, and the runs that are left. */
  #choices = new Map<number, number>();
  #pending: Map<number, number>[] = [];
  readonly #rounds = new Map<number, number>();
  #decisionCount = 0;

  /** Repeats `run` for each outcome of its unknown conditions. Returns whether all were exact. */
  explore(run: () => boolean): boolean {
    this.#isExact = true;
    this.#pending = [new Map()];
    for (const choices of this.#pending) {
      this.#choices = choices;
      this.#decisionCount = 0;
      this.#rounds.clear();
      if (!run()) this.#isExact = false;
    }
    return this.#isExact;
  }

  has(value: any): boolean {
    return this.#values.has(value);
  }

  /** Returns the result of a skipped call, after it has tried the callbacks among `args`. */
  call(name: string, args: readonly unknown[], item = () => this.#result()): unknown {
    this.#use();
    if (keepsCallback.test(name)) return this.#create({ mayBeMissing: false, isResult: true });
    for (const it of args)
      if (typeof it === 'function' && !/^class\b|\[native code\]/u.test(textOf(it)))
        it(item(), item());
    return this.#result();
  }

  /** Returns new unknown data. */
  vary(sample?: unknown): unknown {
    this.#use();
    return this.#data(sample);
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

  // Rewritten code calls the next six methods with `uses` before an expression, and its value.

  /** A real value shows the errors of its type, and an unknown one those of the other branches. */
  readSource(_: number, value: unknown, fixedValue = value): unknown {
    return this.#choose(sourceCondition, 1) === 0 ? fixedValue : this.vary();
  }

  readOutside(_: number, value: unknown, name: string): unknown {
    return Object(value) !== value && this.outsideNames.includes(name) ? this.vary(value) : value;
  }

  derive(before: number, value: any, label: string, operation: string): unknown {
    const unknown = this.#values.get(value);
    if (unknown === undefined && this.uses === before) return value;
    this.#use();
    if (validates.test(operation)) throw new UnprovenError(`${label} did not run on real data`);
    if (unknown !== undefined) {
      unknown.label ??= label;
      return returnsObject.test(operation) ? this.#data() : value;
    }
    if (value === undefined || value === null || mayFindNothing.test(operation))
      return this.#create({ mayBeMissing: true, isResult: true, label });
    if (Array.isArray(value) && !/^(?:map|entries)$/u.test(operation))
      return this.#create({ mayBeMissing: false, isResult: true, label });
    if (value instanceof Date) return this.#data();
    return Object(value) === value ? value : this.#data(value);
  }

  decide(before: number, value: any, condition: number, outcomes: () => unknown[]): unknown {
    const unknown = this.#values.get(value);
    if (unknown === undefined) return value;
    this.uses = before;
    if (++this.#decisionCount > decisionsMax)
      throw new UnprovenError('it has a loop on an unknown value');
    const others = outcomes();
    const choice = this.#choose(condition, others.length);
    if (choice < others.length) return others[choice];
    unknown.mayBeMissing = false;
    return value;
  }

  /** A loop on an unknown condition ends after two rounds. */
  repeat(_: number, value: unknown, loop: number): unknown {
    if (!this.has(value)) return value;
    const round = ((this.#rounds.get(loop) ?? 0) + 1) % 3;
    this.#rounds.set(loop, round);
    return round > 0;
  }

  discard(before: number): void {
    this.uses = before;
  }

  #use(): void {
    this.uses++;
    this.#isExact = false;
  }

  /** Returns the outcome of a condition in this run. A new one has `last`, and queues the lower. */
  #choose(condition: number, last: number): number {
    if (!this.#choices.has(condition)) {
      for (let index = 0; index < last && this.#pending.length < runsMax; index++)
        this.#pending.push(new Map(this.#choices).set(condition, index));
      this.#choices.set(condition, last);
    }
    return this.#choices.get(condition)!;
  }

  #data(sample?: unknown): unknown {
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
          `it uses \`${String(key)}\` of ${unknown.label ?? 'a value'}, which is unknown`,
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
      set: (_, key) => access(key),
      has: (_, key) => access(key),
      ownKeys: (target) => access('keys') && Reflect.ownKeys(target),
      apply: (_, __, args) => {
        unknown.isCalled = true;
        if (name === '') access('call');
        const result = this.call(name, args, part);
        return (!isResult || name === 'join') && alwaysReturns.test(name) ? this.#data() : result;
      },
      construct: () => access('constructor') && this.outside,
    });
    this.#values.set(proxy, unknown);
    return proxy;
  }
}
