/**
 * Generates client requests for the scenarios. Either each key has one writer and a known expected
 * value, or several clients share the keys.
 */

import { assertThat } from '../../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task, TaskHandle } from '../../../../protocols/labScenarios/lab/task.js';
import type { Clerk } from '../../lab/clerks.js';
import { token } from '../../lab/tokens.js';
import { ShardClerks } from './shardClerks.js';
import type { ShardLab } from './shardLab.js';

interface AppendOptions {
  /** The number of characters per append. */
  readonly length: number;
  /** The pause between appends, in ms. */
  readonly everyMs: number;
  readonly over: { readonly isOver: boolean };
}

export class ExpectedValues {
  readonly keys: readonly string[];
  readonly #clerk: Clerk;
  readonly #lab: ShardLab;
  readonly #clerks: ShardClerks;
  readonly #values = new Map<string, string>();

  constructor(lab: ShardLab, clerks: ShardClerks, keys: readonly string[]) {
    this.#lab = lab;
    this.#clerks = clerks;
    this.keys = keys;
    this.#clerk = clerks.clerk();
  }

  /** Writes random text of `length` characters to `keys` (default: all), with a new client. */
  write(length: number, ...keys: readonly string[]): void {
    const clerk = this.#clerks.clerk();
    for (const key of keys.length === 0 ? this.keys : keys) {
      const text = this.#randomText(length);
      this.#values.set(key, text);
      this.#lab.finish(clerk.put(key, text));
    }
  }

  /** Checks each key and appends to it, through a client whose routing table may be stale. */
  append(length: number): void {
    const reader = this.#clerks.clerk();
    for (const key of this.keys) {
      this.#lab.finish(this.checkTask(key, reader));
      const text = this.#randomText(length);
      this.#values.set(key, this.#values.get(key)! + text);
      this.#lab.finish(this.#clerk.append(key, text));
    }
  }

  /**
   * Asserts that `keys` (default: all keys) have their expected values. The reads go through a new
   * client, so they are routed by the current plan. This exposes any write that went to a key's
   * former owner.
   */
  check(...keys: readonly string[]): void {
    const clerk = this.#clerks.clerk();
    for (const key of keys.length === 0 ? this.keys : keys) {
      this.#lab.finish(this.checkTask(key, clerk));
    }
  }

  *checkTask(key: string, clerk: Clerk): Task {
    const value = yield* clerk.get(key);
    const expected = this.#values.get(key);
    assertThat(value === expected, () => `${key} is ${value}, not ${expected}`);
  }

  /** Starts one client per key. Each keeps appending to its key until `over.isOver` is set. */
  startAppending(options: AppendOptions): readonly TaskHandle[] {
    return this.keys.map((key) => this.#lab.spawn(this.#appendUntilStopped(key, options)));
  }

  *#appendUntilStopped(key: string, { length, everyMs, over }: AppendOptions): Task {
    const clerk = this.#clerks.clerk();
    while (!over.isOver) {
      const text = this.#randomText(length);
      this.#values.set(key, this.#values.get(key)! + text);
      yield* clerk.append(key, text);
      yield everyMs;
    }
  }

  #randomText(length: number): string {
    let text = '';
    while (text.length < length) text += this.#lab.draw(2 ** 32).toString(36);
    return text.slice(0, length);
  }
}

/** Writes a random text of `length` characters to each key. */
export function writeKeys(lab: ShardLab, keys: readonly string[], length: number) {
  const clerks = new ShardClerks(lab);
  const texts = new ExpectedValues(lab, clerks, keys);
  texts.write(length);
  return { texts, clerks };
}

/** Pending requests must complete within this time after the workload stops, in ms. */
export const settledWithinMs = 20_000;
/** Multiplied by the number of clients, this gives each client's maximum pause between calls. */
const pauseMsPerClerk = 10;

export interface WorkloadOptions {
  readonly count: number;
  readonly keys: readonly string[];
}

/** Starts the workload. Returns an object whose `end` method stops it. */
export function startWorkload(lab: ShardLab, clerks: ShardClerks, options: WorkloadOptions) {
  const { count, keys } = options;
  let isOver = false;
  /** Runs one client: 50 % appends, 5 % writes and 45 % reads. */
  function* runClerk(clerk: Clerk, client: number): Task {
    for (let sequence = 0; !isOver; sequence++) {
      const key = keys[lab.draw(keys.length)]!;
      const roll = lab.draw(1_000);
      if (roll < 500) yield* clerk.append(key, token(client, sequence));
      else if (roll < 550) yield* clerk.put(key, token(client, sequence));
      else yield* clerk.get(key);
      yield lab.draw(count * pauseMsPerClerk);
    }
  }
  const clerkTasks = Array.from({ length: count }, (_, i) =>
    lab.spawn(runClerk(clerks.clerk(), i)),
  );
  return {
    end: () => {
      isOver = true;
      lab.join(clerkTasks, settledWithinMs);
    },
  };
}
