/** Mutants of rejections: messages that are lost or repeated, and ids that are used up. */

import { creditLaw } from '../searches/cluster/workloads/messages/credits.js';
import { inClusterSearch } from './clusterSpace.js';
import type { Mutant } from './mutant.js';
import { mutant } from './replicated.js';

const callLaws = ['Replies Reach Their Callers', 'Only Allowed Calls Create Instances'];

const messageMutants: readonly Mutant[] = [
  mutant(
    'declined-bounce-vanishes',
    'A bounce counts as taken back although no transition takes it.',
    [creditLaw],
    ['log/applying/rejectedMessages.ts', 'draft?.handled !== false;', 'true;'],
  ),
  mutant(
    'returned-message-also-kept',
    'A receiver also keeps a message that its sender has taken back.',
    [creditLaw],
    ['log/applying/rejectedMessages.ts', 'if (!isTaken) this.#decline', 'this.#decline'],
  ),
  mutant(
    'unapplied-message-vanishes',
    'A message that its receiver has not applied is not kept.',
    [creditLaw],
    ['log/applying/rejectedMessages.ts', 'else deadLetters.add(message, error);', ''],
  ),
  mutant(
    'dead-letter-delivered-twice',
    'A dead letter stays after its delivery.',
    [creditLaw],
    [
      'log/applying/messageDelivery.ts',
      'deadLetters.take(address, count)',
      'deadLetters.take(address, count - 1)',
    ],
  ),
  mutant(
    'discard-counts-one',
    'Several discarded dead letters count as one.',
    [creditLaw],
    ['log/applying/deadLetters.ts', 'reason, letters.length)', 'reason)'],
  ),
];

const callMutants: readonly Mutant[] = [
  mutant(
    'start-uses-up-id',
    'An event is taken for a duplicate of the `start` that had its id.',
    callLaws,
    ['model/state/ids/sharedReceipts.ts', 'isOfStart(stored) ? undefined : ofEvents', 'ofEvents'],
  ),
];

export const rejectionMutants: readonly Mutant[] = [...messageMutants, ...callMutants].map(
  inClusterSearch,
);
