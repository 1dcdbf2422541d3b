/**
 * Property test of a snapshot transfer over a network that loses, duplicates and reorders messages
 * (§7). The stored snapshot must be intact, and the logs must converge.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { start } from '../../testSupport/charts/cases.js';
import { appended } from '../../testSupport/charts/script.js';
import type { ServerHarness } from '../../testSupport/charts/serverHarness.js';
import { leaderOfTen, noTrailingEntries } from '../../testSupport/snapshots/snapshotFixtures.js';
import type { Snapshot } from '../state/context.js';
import type { Effect, StoreChunk } from '../state/effects.js';
import type { ServerId } from '../state/entry.js';
import type { InstallSnapshotRequest, Message } from '../state/messages.js';

const chunkLength = 10;

/** Returns the contents of the snapshot at `index`, which differ in value and length per index. */
const snapshotBytes = (index: number) => new Uint8Array(5 * index).fill(index);

interface Delivery {
  readonly to: ServerId;
  readonly message: Message;
}

/** A leader with ten entries, a follower with one, and the network and disk between them. */
class Transfer {
  readonly s1: ServerHarness;
  readonly s2: ServerHarness;
  inFlight: Delivery[] = [];
  #pendingWrites: StoreChunk[] = [];
  #file: number[] = [];
  #snapshots = new Map<number, Snapshot>();
  installedCount = 0;
  #nowMs = 0;

  constructor() {
    this.s1 = leaderOfTen(start, noTrailingEntries);
    this.s2 = start({ id: 'S2', log: [1] });
    this.compact(6);
    this.heartbeat();
  }

  /** Takes another snapshot on the leader, and compacts its log. */
  compact(index: number): void {
    if (index <= this.s1.context.snapshot.base.index) return;
    this.#perform(this.s1.takesSnapshot(index));
    this.#snapshots.set(index, this.s1.context.snapshot);
  }

  heartbeat(): void {
    this.#nowMs += 200;
    for (const server of [this.s1, this.s2]) server.nowMs = this.#nowMs;
    // S3 is up to date, and keeps the leader's quorum.
    this.#perform(this.s1.receives(appended({ from: 'S3', term: 2, match: 10 })));
    this.#perform(this.s1.firesHeartbeat());
  }

  deliver({ to, message }: Delivery): void {
    const server = to === 'S1' ? this.s1 : to === 'S2' ? this.s2 : undefined;
    if (server !== undefined) this.#perform(server.receives(message));
  }

  /** Completes the follower's oldest pending chunk write. */
  completeWrite(): void {
    const next = this.#pendingWrites.shift();
    if (next === undefined) return;
    if (next.offset === 0) this.#file = [];
    expect(next.offset).toBe(this.#file.length);
    this.#file.push(...next.bytes);
    const { base } = next;
    const offset = this.#file.length;
    if (!next.isLast) {
      this.#perform(this.s2.step({ type: 'chunkStored', base, offset, atMs: this.#nowMs }));
      return;
    }
    expect(this.#file).toEqual([...snapshotBytes(base.index)]);
    this.installedCount++;
    this.#perform(this.s2.storesSnapshot(this.#snapshots.get(base.index)!));
  }

  failWrite(): void {
    const [next] = this.#pendingWrites.splice(0);
    if (next !== undefined) this.#perform(this.s2.failsToStore(next.base));
  }

  #perform(server: ServerHarness): void {
    const effects: readonly Effect[] = [...server.effects];
    for (const effect of effects) {
      if (effect.type === 'send') this.inFlight.push(effect);
      if (effect.type === 'sendChunk') this.inFlight.push(withChunkBytes(effect));
      if (effect.type === 'storeChunk') this.#pendingWrites.push(effect);
    }
    if (server.writes.length > 0) this.#perform(server.saves());
  }
}

/** Fills in a chunk's bytes, as the actor does. */
function withChunkBytes({
  to,
  message,
}: {
  to: ServerId;
  message: InstallSnapshotRequest;
}): Delivery {
  const all = snapshotBytes(message.base.index);
  const bytes = all.slice(message.offset, message.offset + chunkLength);
  const isLast = message.offset + bytes.length >= all.length;
  return { to, message: { ...message, bytes, isLast } };
}

/** A random action. `choice` selects the message in flight, where one is needed. */
type Action = (transfer: Transfer, choice: number) => void;

const takeMessage = (transfer: Transfer, choice: number) =>
  transfer.inFlight.splice(choice % Math.max(1, transfer.inFlight.length), 1);

const actions: readonly Action[] = [
  (transfer) => transfer.inFlight.splice(0, 1).forEach((m) => transfer.deliver(m)),
  (transfer) => transfer.inFlight.splice(0, 1).forEach((m) => transfer.deliver(m)),
  (transfer, choice) => takeMessage(transfer, choice).forEach((m) => transfer.deliver(m)),
  (transfer, choice) => takeMessage(transfer, choice).forEach((m) => transfer.inFlight.push(m, m)),
  (transfer, choice) => takeMessage(transfer, choice),
  (transfer) => transfer.completeWrite(),
  (transfer) => transfer.completeWrite(),
  (transfer) => transfer.heartbeat(),
  (transfer, choice) => choice % 5 === 0 && transfer.failWrite(),
  (transfer, choice) => choice % 5 === 0 && transfer.compact(7 + (choice % 4)),
];

const histories = fc.array(fc.tuple(fc.nat(actions.length - 1), fc.nat(19)), {
  maxLength: 80,
  size: 'max',
});

describe('a snapshot transfer', () => {
  it('delivers the snapshot intact and resumes replication, despite network faults', async () => {
    let installedCount = 0;
    const check = (history: readonly (readonly [number, number])[]) => {
      const transfer = new Transfer();
      for (const [action, choice] of history) actions[action]!(transfer, choice);
      for (let round = 0; round < 40 && transfer.s2.context.log.lastIndex < 10; round++) {
        transfer.heartbeat();
        while (transfer.inFlight.length > 0) {
          transfer.deliver(transfer.inFlight.shift()!);
          transfer.completeWrite();
        }
      }
      const { s1, s2 } = transfer;
      expect(s2.context.log.lastIndex).toBe(10);
      expect(s2.context.log.lastTerm).toBe(2);
      expect(s1.context.leadership!.progress.S2!.state).toBe('replicating');
      installedCount += transfer.installedCount;
    };
    const numRuns = 60;
    await fc.assert(fc.property(histories, check), { seed: 1, numRuns });
    expect(installedCount).toBeGreaterThan(numRuns);
  });
});
