/** Mutants in which a server mishandles a call from one of its own callbacks. */
import type { Mutant } from './mutant.js';
import { replaceIn } from './sourceReplacement.js';

export const callbackMutants: readonly Mutant[] = [
  {
    id: 'proposal-overtaken',
    bug: 'An event overtakes a proposal that a callback has made, and takes or voids its index.',
    breaks: ['Own Results'],
    searchSpace: 'raft',
    text: [
      ...replaceIn('actors/serverParts/mailbox.ts', 'this.#appendRemainingProposals();', ''),
      ...replaceIn('actors/serverParts/mailbox.ts', 'invariant(isKept,', 'invariant(true,'),
    ],
  },
  {
    id: 'transfer-misreported',
    bug: 'A transfer that a callback requests is reported as refused, but starts.',
    breaks: ['Honest Transfers'],
    searchSpace: 'raft',
    text: replaceIn(
      'actors/serverActor.ts',
      'this.#mailbox.postFirst(event);',
      'this.#mailbox.post(event); if (!this.#context.leadership?.transfer) return "refused";',
    ),
  },
  {
    id: 'snapshot-inside-entry',
    bug: 'A snapshot that a callback requests holds a half-applied entry.',
    breaks: ['Snapshots Agree', 'Equal State'],
    searchSpace: 'raft',
    unitTest: 'actors/serverTests/serverActorCallbacks.test.ts',
    text: replaceIn('actors/serverActor.ts', 'if (this.#applyLoop.isApplying)', 'if (false)'),
  },
  {
    id: 'effects-after-stop',
    bug: 'A server that a callback has stopped performs the remaining effects of its step.',
    breaks: ['Clean Stop'],
    searchSpace: 'raft',
    unitTest: 'actors/serverTests/serverActorCallbacks.test.ts',
    text: replaceIn('actors/serverActor.ts', '!this.#isStopped && !isSuperseded', '!isSuperseded'),
  },
];
