/** Mutants of collections, scripts and blocking pops. */
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import type { KvSchedule } from '../../services/kv/kvSchedules.js';
import type { Mutant } from './mutant.js';
import { keyValueSpace, storeSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const replyLaws = ['Strict Serializability', 'Connection Order'];
const storeLaws = ['Same Replies', 'Same Data'];
const deliveryLaw = 'Delivery';

const twoWaiters: KvSchedule = {
  ...benignGroups(['main'], 1, 2_000),
  quietMs: 15_000,
  load: [
    { at: 1_000, client: 10, command: ['BLPOP q 0'] },
    { at: 1_010, client: 11, command: ['BLPOP q 0'] },
    { at: 1_100, client: 0, command: ['RPUSH q v1.'] },
    { at: 1_200, client: 0, command: ['RPUSH q v2.'] },
  ],
};

export const dataTypeMutants: readonly Mutant[] = [
  {
    id: 'view-shares-tree',
    bug: "A write changes a collection's tree in place, although a view of the keyspace shares it.",
    breaks: [...storeLaws, 'Frozen Snapshots'],
    searchSpace: storeSpace,
    text: replaceIn(
      'services/kv/store/collections/sequence.ts',
      'if (generation === this.generation) return this;',
      'if (this.generation >= 0) return this;',
    ),
  },
  {
    id: 'rollback-skips-tree',
    bug: "A rollback restores a script's keys, but keeps the changes inside a large collection.",
    breaks: storeLaws,
    searchSpace: storeSpace,
    text: replaceIn(
      'services/kv/store/commands/collections/access.ts',
      'this.sequence.undoLog = context.keyspace.undoLog;',
      'this.sequence.undoLog = undefined;',
    ),
  },
  {
    id: 'move-skips-element',
    bug: 'A move that continues a collection in the next chunk skips one element.',
    breaks: storeLaws,
    searchSpace: storeSpace,
    text: replaceIn(
      'services/kv/store/slotTransfer.ts',
      'order === 0 ? within.rank : 0',
      'order === 0 ? within.rank + 1 : 0',
    ),
  },
  {
    id: 'script-not-rolled-back',
    bug: 'A script that exceeds a limit keeps its writes.',
    breaks: storeLaws,
    searchSpace: storeSpace,
    text: replaceIn(
      'services/kv/store/commands/execution.ts',
      'keyspace.rollBack(undoLog, mark);',
      ';',
    ),
  },
  {
    id: 'timeout-during-pop',
    bug: 'A timeout ends a blocking pop while an attempt is in flight, so its element is lost.',
    breaks: [...replyLaws, deliveryLaw],
    text: replaceIn(
      'services/kv/redis/blocking/waiter.ts',
      "if (this.#state === 'idle') this.#end(reply);",
      'this.#end(reply);',
    ),
  },
  {
    id: 'waiter-forgotten',
    bug: 'A process stops watching a key for its blocked clients after the first change.',
    breaks: [deliveryLaw],
    pinned: twoWaiters as never,
    text: replaceIn('services/kv/redis/blocking/waiters.ts', 'this.#isWatching = false;', ''),
  },
].map((mutant) => ({ searchSpace: keyValueSpace, ...mutant }));
