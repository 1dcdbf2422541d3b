/**
 * Who writes down what a cluster was asked and what it answered, and holds it to that: what was
 * acknowledged is there, and what was *not done* is not.
 */
import { type Redis, ReplyError } from 'ioredis';
import { expect } from 'vitest';
import { aMoment, eventually } from '../../../properties/support/eventually.js';
import { type Id, type IllCluster, redisClient } from './illCluster.fixture.js';

/** `unknown`: sent, and the connection ended before the answer. */
export type Fate = 'done' | 'notDone' | 'unknown';

interface Line {
  readonly key: string;
  readonly fate: Fate;
  /** What the server said, where it refused. */
  readonly reason: string;
  readonly through: Id;
}

/** The way through one server. */
interface Writer {
  readonly client: Redis;
  readonly connected: Promise<void>;
}

/** So many keys were named: none is named twice, whatever ledger it is in. */
let keys = 0;

/** What was written in one test, and how that went. */
export class Ledger {
  readonly lines: Line[] = [];
  readonly #cluster: IllCluster;
  readonly #writers = new Map<Id, Writer>();
  #isWriting = false;
  #loops: Promise<void>[] = [];

  constructor(cluster: IllCluster) {
    this.#cluster = cluster;
  }

  /** Writers through all three servers, each with one key after the other, until `stop`. */
  begin(): void {
    this.#isWriting = true;
    this.#loops = this.#cluster.ids.map((id) => this.#write(id));
  }

  /** Answers when nothing is under way any more: what is unanswered then is unknown. */
  async stop(): Promise<void> {
    this.#isWriting = false;
    for (const { client } of this.#writers.values()) client.disconnect();
    await Promise.all(this.#loops);
    // One that was told to disconnect calls itself ready until it has: the next write has its own.
    this.#writers.clear();
  }

  /** Answers when so many more writes are acknowledged. */
  acknowledged(count: number): Promise<void> {
    const wanted = this.#count('done') + count;
    return eventually(() => expect(this.#count('done')).toBeGreaterThanOrEqual(wanted));
  }

  /** Stops, and looks through every server whether all is as it was told. */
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

  /** Writes one key through a server, and notes what became of it. */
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

  /** Where there is no connection any more, the first who wants one makes it for all. */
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
      // A cluster that is busy with these alone has no time for what is tried.
      await aMoment();
    }
  }

  #count(fate: Fate): number {
    return this.lines.filter((line) => line.fate === fate).length;
  }
}
