/** The replicated state: the instances, their timer and activity indexes, and the counters. */
import { createInstance, type Instance, type Timer } from './instance.js';
import { type FrozenTable, InstanceTable } from './instanceTable.js';
import { TimerQueue } from './timerQueue.js';

export interface FrozenInstanceStore {
  readonly table: FrozenTable;
  readonly version: number;
  readonly lastNumber: number;
  readonly release: number;
  readonly rules: number;
}

export interface NextInstance extends Omit<Instance, 'version' | 'digest'> {
  /** The highest timer or activity number assigned so far. */
  readonly lastNumber: number;
}

/** The counters, the version of the machines (0 before the first command), and the rules. */
export type StoreCounters = Omit<FrozenInstanceStore, 'table'>;

const initialCounters: StoreCounters = { version: 0, lastNumber: 0, release: 0, rules: 1 };

export class InstanceStore {
  readonly #table = new InstanceTable();
  readonly #queue = new TimerQueue();
  readonly activities = new ActivityIndex();
  /** The log's version of the machines; 0 before its first command. */
  release: number;
  /** The version of the step semantics; see `rules.ts`. */
  rules: number;
  /** The addresses of failed instances, in the order in which this server saw them fail. */
  readonly failed = new Set<string>();
  #version: number;
  #lastNumber: number;

  constructor({ version, lastNumber, release, rules }: StoreCounters = initialCounters) {
    this.#version = version;
    this.#lastNumber = lastNumber;
    this.release = release;
    this.rules = rules;
  }

  get instanceCount(): number {
    return this.#table.size;
  }

  get timerCount(): number {
    return this.#queue.length;
  }

  /** The number of the last change to any instance. */
  get version(): number {
    return this.#version;
  }

  get lastNumber(): number {
    return this.#lastNumber;
  }

  get digest() {
    return this.#table.digest;
  }

  get(address: string): Instance | undefined {
    return this.#table.get(address);
  }

  get table(): Pick<InstanceTable, 'instances' | 'pagesFrom'> {
    return this.#table;
  }

  earliestTimer(): { readonly instance: Instance; readonly timer: Timer } | undefined {
    const pending = this.#queue.earliest;
    if (pending === undefined) return undefined;
    return { instance: this.#table.get(pending.address)!, timer: pending.timer };
  }

  change({ lastNumber, ...fields }: NextInstance): Instance {
    this.#lastNumber = lastNumber;
    const instance = createInstance({ ...fields, version: ++this.#version });
    this.put(instance);
    return instance;
  }

  forget(instance: Instance, timer: Timer): Instance {
    const timers = instance.timers.filter((other) => other !== timer);
    return this.change({ ...instance, timers, lastNumber: this.#lastNumber });
  }

  put(instance: Instance): void {
    const before = this.#table.get(instance.address);
    this.#queue.change(before, instance);
    this.activities.change(before, instance);
    this.#table.put(instance);
    if (instance.failure === undefined) this.failed.delete(instance.address);
    else this.failed.add(instance.address);
  }

  remove(instance: Instance): void {
    this.#version++;
    this.#queue.change(instance, undefined);
    this.activities.change(instance, undefined);
    this.#table.remove(instance);
    this.failed.delete(instance.address);
  }

  /** Returns an immutable view in constant time. */
  freeze(): FrozenInstanceStore {
    return {
      table: this.#table.freeze(),
      version: this.#version,
      lastNumber: this.#lastNumber,
      release: this.release,
      rules: this.rules,
    };
  }
}

/** Maps the number of each pending activity to the address of its instance. */
export class ActivityIndex {
  readonly #addresses = new Map<number, string>();
  #revision = 0;

  /** Increments at each change. */
  get revision(): number {
    return this.#revision;
  }

  get size(): number {
    return this.#addresses.size;
  }

  /** Returns the address of the activity's instance, or undefined if the activity has ended. */
  get(number: number): string | undefined {
    return this.#addresses.get(number);
  }

  numbers(): Iterable<number> {
    return this.#addresses.keys();
  }

  change(before: Instance | undefined, after: Instance | undefined): void {
    const oldActivities = before?.activities ?? [];
    const newActivities = after?.activities ?? [];
    if (
      oldActivities === newActivities ||
      (oldActivities.length === 0 && newActivities.length === 0)
    )
      return;
    this.#revision++;
    const newNumbers = new Set(newActivities.map(({ number }) => number));
    for (const { number } of oldActivities)
      if (!newNumbers.has(number)) this.#addresses.delete(number);
    for (const number of newNumbers) this.#addresses.set(number, after!.address);
  }
}
