/**
 * Writes keys to a cluster, records each outcome, and verifies that acknowledged writes are present
 * and rejected ones are absent.
 */
import { type Redis, ReplyError } from 'ioredis';
import { expect } from 'vitest';
import { aMoment, eventually } from '../../../properties/support/eventually.js';
import { type Id, type IllCluster, redisClient } from './illCluster.fixture.js';

/** `unknown`: the write was sent, but the connection closed before the reply. */
export type Fate = 'done' | 'notDone' | 'unknown';

interface Line {
  readonly key: string;
  readonly fate: Fate;
  /** The error message, if the write failed. */
  readonly reason: string;
  readonly through: Id;
}

/** The connection to one server. */
interface Writer {
  readonly client: Redis;
  readonly connected: Promise<void>;
}

/** Shared by all ledgers, so that no key is used twice. */
let keys = 0;

/** The writes of one test and their outcomes. */
export class Ledger {
  readonly lines: Line[] = [];
  readonly #cluster: IllCluster;
  readonly #writers = new Map<Id, Writer>();
  #isWriting = false;
  #loops: Promise<void>[] = [];

  constructor(cluster: IllCluster) {
    this.#cluster = cluster;
  }

  /** Starts a sequential writer on each server, until `stop`. */
  begin(): void {
    this.#isWriting = true;
    this.#loops = this.#cluster.ids.map((id) => this.#write(id));
  }

  /** Stops the writers. Writes still in flight become unknown. */
  async stop(): Promise<void> {
    this.#isWriting = false;
    for (const { client } of this.#writers.values()) client.disconnect();
    await Promise.all(this.#loops);
    // A disconnecting client reports `ready` for a while, so it must not be reused.
    this.#writers.clear();
  }

  /** Resolves when `count` more writes have been acknowledged. */
  acknowledged(count: number): Promise<void> {
    const wanted = this.#count('done') + count;
    return eventually(() => expect(this.#count('done')).toBeGreaterThanOrEqual(wanted));
  }

  /** Stops the writers, and checks all recorded outcomes through every server. */
  async verify(): Promise<void> {
    if (this.#isWriting) await this.stop();
    const named = this.lines.map(({ key }) => key);
    expect(this.#count('done')).toBeGreaterThan(0);
    for (const id of this.#cluster.ids) {
      const reader = redisClient(this.#cluster.redisPort(id));
      await reader.connect();
      const values = await reader.mget(named);
      reader.disconnect();
      const wrong = this.lines.flatMap(({ key, fate, reason, through }, i) => {
        const isThere = values[i] === key;
        if (fate === 'unknown' || (fate === 'done') === isThere) return [];
        return `${key} through ${through} was ${fate} (${reason}), and is there: ${isThere}`;
      });
      expect(wrong, `through ${id}`).toEqual([]);
    }
  }

  /** Writes one key through a server, and records the outcome. */
  async write(through: Id, valueBytes = 0): Promise<Line> {
    const key = `key${++keys}`;
    const note = (fate: Fate, reason = ''): Line => {
      const line = { key, fate, reason, through };
      this.lines.push(line);
      return line;
    };
    const { client, connected } = this.#writer(through);
    try {
      await connected;
    } catch (error) {
      return note('notDone', (error as Error).message);
    }
    try {
      await (valueBytes === 0
        ? client.set(key, key)
        : client.mset(key, key, 'ballast', 'b'.repeat(valueBytes)));
      return note('done');
    } catch (error) {
      return note(error instanceof ReplyError ? 'notDone' : 'unknown', (error as Error).message);
    }
  }

  /** Returns the shared connection to a server, and reconnects if it has closed. */
  #writer(through: Id): Writer {
    const before = this.#writers.get(through);
    if (/^(connecting|connect|ready)$/u.test(before?.client.status ?? '')) return before!;
    before?.client.disconnect();
    const client = redisClient(this.#cluster.redisPort(through));
    const writer = { client, connected: client.connect() };
    this.#writers.set(through, writer);
    return writer;
  }

  async #write(through: Id): Promise<void> {
    while (this.#isWriting) {
      await this.write(through);
      // Leaves the cluster capacity for the test's own requests.
      await aMoment();
    }
  }

  #count(fate: Fate): number {
    return this.lines.filter((line) => line.fate === fate).length;
  }
}
