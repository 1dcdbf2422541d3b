/** A pinned schedule: clients keep reading two groups while transactions write to three. */
import { benignGroups, type GroupsSchedule } from '../../sim/groups/groupsSchedule.js';
import type { ListStep } from '../../sim/transactions/transaction.js';
import { moveOrder } from '../shards/playShards.js';
import type { TransactionWish } from '../transactions/transactionAskers.js';

const keys = ['0', '3', '6'];
const firstStartMs = 800;
const startTimes = Array.from({ length: 12 }, (_, number) => firstStartMs + 100 * number);

/**
 * Sequential transactions, each with concurrent reads of a key that is still locked in the first
 * participant and a key that the last participant has already changed.
 */
export const readsWhileLocked: GroupsSchedule = {
  ...benignGroups(['east', 'north', 'west'], 3, 2_500),
  // A follower of the first participant misses the entry that locks the shard.
  windows: startTimes.map((at) => ({
    at: at - 5,
    dur: 70,
    group: 'east',
    fault: { kind: 'deafen', server: 'follower' },
  })),
  load: [
    ...[
      { first: 3, last: 5, to: 'north' },
      { first: 6, last: 7, to: 'west' },
    ].map((move) => ({ at: 500, client: 8, group: 'east', command: moveOrder(move) })),
    ...startTimes.flatMap((at, number) => {
      const steps = keys.map(
        (key): ListStep => ({ type: 'append', key, value: `${number}.${key}` }),
      );
      const reads = ['0', '6'].map((key): ListStep => ({ type: 'read', key }));
      const readers = Array.from({ length: 30 }, (__, reader) => ({
        at: at + 2 * reader,
        client: 1 + (reader % 5),
        command: { steps: reads } satisfies TransactionWish,
      }));
      return [{ at, client: 0, command: { steps } satisfies TransactionWish }, ...readers];
    }),
  ],
};
