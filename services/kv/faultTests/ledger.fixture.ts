/**
 * Writes keys to a cluster, records each outcome, and verifies that acknowledged writes are present
 * and rejected ones are absent.
 */

import { type Redis, ReplyError } from 'ioredis';
import { expect } from 'vitest';
import type { OutcomeType } from '../../../machines/state/outcome.js';
import { eventually, shortSleep } from '../../../testSupport/eventually.js';
import { type FaultyCluster, redisClient, type TestServerId } from './faultyCluster.fixture.js';

/** `unknown`: the write was sent, but it got no reply, or `-UNKNOWN`. */
export type WriteOutcome = OutcomeType;

interface WriteRecord {
  readonly key: string;
  readonly outcome: WriteOutcome;
  /** The error message, if the write failed. */
  readonly reason: string;
  readonly serverId: TestServerId;
}

/** The connection to one server. */
interface Writer {
  readonly client: Redis;
  readonly connected: Promise<void>;
}

/** Shared by all ledgers, so that no key is used twice. */
let lastKeyNumber = 0;

/** The writes of one test and their outcomes. */
export class Ledger {
  readonly records: WriteRecord[] = [];
  readonly #cluster: FaultyCluster;
  readonly #writers = new Map<TestServerId, Writer>();
  #isWriting = false;
  #loops: Promise<void>[] = [];

  constructor(cluster: FaultyCluster) {
    this.#cluster = cluster;
  }

  /** Starts a sequential writer on each server, until `stop`. */
  start(): void {
    this.#isWriting = true;
    this.#loops = this.#cluster.ids.map((id) => this.#writeRepeatedly(id));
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
  waitForAcks(count: number): Promise<void> {
    const targetCount = this.#count('done') + count;
    return eventually(() => expect(this.#count('done')).toBeGreaterThanOrEqual(targetCount));
  }

  /** Stops the writers, and checks all recorded outcomes through every server. */
  async verify(): Promise<void> {
    if (this.#isWriting) await this.stop();
    const writtenKeys = this.records.map(({ key }) => key);
    expect(this.#count('done')).toBeGreaterThan(0);
    for (const id of this.#cluster.ids) {
      const reader = redisClient(this.#cluster.redisPort(id));
      await reader.connect();
      const values = await reader.mget(writtenKeys);
      reader.disconnect();
      const violations = this.records.flatMap(({ key, outcome, reason, serverId }, i) => {
        const isPresent = values[i] === key;
        if (outcome === 'unknown' || (outcome === 'done') === isPresent) return [];
        return `${key} through ${serverId} was ${outcome} (${reason}), and is there: ${isPresent}`;
      });
      expect(violations, `through ${id}`).toEqual([]);
    }
  }

  /** Writes one key through a server, and records the outcome. */
  async write(serverId: TestServerId, valueBytes = 0): Promise<WriteRecord> {
    const key = `key${++lastKeyNumber}`;
    const addRecord = (outcome: WriteOutcome, reason = ''): WriteRecord => {
      const record = { key, outcome, reason, serverId };
      this.records.push(record);
      return record;
    };
    const { client, connected } = this.#writer(serverId);
    try {
      await connected;
    } catch (error) {
      return addRecord('notDone', (error as Error).message);
    }
    try {
      await (valueBytes === 0
        ? client.set(key, key)
        : client.mset(key, key, 'ballast', 'b'.repeat(valueBytes)));
      return addRecord('done');
    } catch (error) {
      const { message } = error as Error;
      const isRefusal = error instanceof ReplyError && !message.startsWith('UNKNOWN ');
      return addRecord(isRefusal ? 'notDone' : 'unknown', message);
    }
  }

  /** Returns the shared connection to a server, and reconnects if it has closed. */
  #writer(serverId: TestServerId): Writer {
    const existing = this.#writers.get(serverId);
    if (/^(connecting|connect|ready)$/u.test(existing?.client.status ?? '')) return existing!;
    existing?.client.disconnect();
    const client = redisClient(this.#cluster.redisPort(serverId));
    const writer = { client, connected: client.connect() };
    this.#writers.set(serverId, writer);
    return writer;
  }

  async #writeRepeatedly(serverId: TestServerId): Promise<void> {
    while (this.#isWriting) {
      await this.write(serverId);
      // Leaves the cluster capacity for the test's own requests.
      await shortSleep();
    }
  }

  #count(outcome: WriteOutcome): number {
    return this.records.filter((record) => record.outcome === outcome).length;
  }
}
