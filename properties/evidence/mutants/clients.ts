/** Mutants that inject bugs into the client, exactly-once execution and the reported outcomes. */

import { SessionTable } from '../../../actors/applying/sessions.js';
import { notDone } from '../../../actors/outcome.js';
import { PendingProposals } from '../../../actors/pending/pendingProposals.js';
import type { Mutant } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const clientMutants: readonly Mutant[] = [
  {
    id: 'B65',
    bug: 'Sessions cache no results, so a retried command is applied again.',
    breaks: ['Exactly Once'],
    part: { target: SessionTable.prototype, method: 'cacheResult', wrap: () => () => {} },
  },
  {
    id: 'session-revived',
    bug: 'A command of an expired session is applied without deduplication.',
    breaks: ['Exactly Once'],
    text: replaceIn(
      'actors/applying/applier.ts',
      "case 'expired':",
      "case 'expired': this.#applyCommand(entry);",
    ),
  },
  {
    id: 'B67',
    bug: 'Sessions expire by the local clock of each server instead of log time.',
    breaks: ['Snapshots Agree'],
    pinned: mutantSchedules.B67!,
    text: replaceIn(
      'actors/applying/applier.ts',
      'entry.sessionId === 0 ? this.#applyCommand(entry) : this.#applyDeduplicated(entry);',
      `entry.sessionId === 0 ? this.#applyCommand(entry) : this.#applyDeduplicated({
          ...entry, stampMs: Math.floor(this.#options.monotonicMs()) });`,
    ),
  },
  {
    id: 'B68',
    pinned: mutantSchedules.B68!,
    bug: 'Proposals in flight when a server stops are reported as not done.',
    breaks: ['Definite Outcomes'],
    part: {
      target: PendingProposals.prototype,
      method: 'add',
      wrap: (add) =>
        function (index, term, settle) {
          const settleDefinitely = (outcome: { type: string; reason: string }) =>
            settle(outcome.type === 'unknown' ? notDone(outcome.reason) : outcome);
          add.call(this, index, term, settleDefinitely);
        },
    },
  },
  {
    id: 'B69',
    bug: 'A proposal whose entry is replaced by a snapshot never gets a response.',
    breaks: ['Every Request Settles'],
    text: replaceIn(
      'actors/pending/pendingProposals.ts',
      `for (const { settle } of coveredProposals)
          settle(unknown('a snapshot took its place in the log'));`,
      '',
    ),
    unitTest: 'actors/pending/pendingProposals.test.ts',
  },
  {
    id: 'B71',
    bug: 'An exception in the state machine stops its server from applying later entries.',
    breaks: [],
    text: replaceIn(
      'actors/applying/applier.ts',
      "return { type: 'threw', index, error };",
      'throw error;',
    ),
    unitTest: 'actors/applying/applier.test.ts',
  },
  {
    id: 'client-certain',
    bug: 'A client reports not done for a command that was sent and never rejected.',
    breaks: ['Definite Outcomes'],
    text: replaceIn(
      'machines/client/clientRequests.ts',
      "return state === 'sent' || isUncertain",
      'return isUncertain',
    ),
    unitTest: 'machines/client/rules/requests.test.ts',
  },
  {
    id: 'client-acknowledges',
    bug: 'A client acknowledges results that it is still waiting for.',
    breaks: ['Honest Acknowledgements'],
    text: replaceIn(
      'machines/client/clientRequests.ts',
      'inFlight.find(({ sequence }) => sequence > 0)?.sequence ?? nextSequence;',
      'nextSequence;',
    ),
    unitTest: 'machines/client/rules/requests.test.ts',
  },
  {
    id: 'client-new-sequence',
    bug: 'A client retries a command under a new sequence number.',
    breaks: ['Once Per Request', 'Linearizability'],
    text: replaceIn(
      'machines/client/rules/requests.ts',
      'const updated = { ...remaining, inFlight };',
      `let { nextSequence } = remaining;
          for (const request of retries)
            if (request.sequence > 0) request.sequence = nextSequence++;
          const updated = { ...remaining, inFlight, nextSequence };`,
    ),
    unitTest: 'machines/client/rules/requests.test.ts',
  },
  {
    id: 'client-late',
    bug: 'A client mistakes the rejection of an earlier attempt for that of the latest.',
    breaks: [],
    text: replaceIn(
      'machines/client/clientRequests.ts',
      "request.state === 'sent' && request.attempts === attempt",
      "request.state === 'sent' && attempt > 0",
    ),
    unitTest: 'machines/client/rules/requests.test.ts',
  },
  {
    id: 'session-table',
    bug: 'Sessions keep changing after a snapshot has frozen them.',
    breaks: ['Snapshots Agree'],
    pinned: mutantSchedules['session-table']!,
    text: replaceIn(
      'actors/applying/sessions.ts',
      'const isSharedWithSnapshot = storedSession.generation !== this.#generation;',
      'const isSharedWithSnapshot = false;',
    ),
    unitTest: 'actors/applying/sessionsHistory.all.test.ts',
  },
  {
    id: 'apply-rest',
    bug: 'Entries left over at the end of a tick are applied only after the next commit.',
    breaks: ['Every Request Settles'],
    text: replaceIn(
      'actors/serverParts/applyLoop.ts',
      'if (!hasMoreEntries) return;',
      'if (hasMoreEntries !== undefined) return;',
    ),
    unitTest: 'actors/serverTests/serverActor.test.ts',
  },
  {
    id: 'apply-twice',
    bug: 'The last entry of a tick is applied again in the next tick.',
    breaks: ['State Machine Safety', 'Exactly Once'],
    text: replaceIn(
      'actors/applying/applier.ts',
      'this.#lastApplied = entry;',
      'if (index < end || end === commitIndex) this.#lastApplied = entry;',
    ),
  },
  {
    id: 'apply-reads',
    bug: 'Reads are served when applying starts, not when it reaches their index.',
    breaks: ['Fresh Reads', 'Linearizability'],
    text: replaceIn(
      'actors/serverActor.ts',
      'this.#reads.serveReady(this.lastApplied);',
      'this.#reads.serveReady(this.commitIndex);',
    ),
  },
  {
    id: 'apply-restoring',
    bug: 'Entries are applied to the old state while a snapshot is being restored.',
    breaks: ['State Machine Safety', 'Recovery'],
    text: replaceIn(
      'actors/serverParts/applyLoop.ts',
      'if (isRestoring()) return requestClock.setPaused(false);',
      '',
    ),
    unitTest: 'actors/serverTests/serverActorInstalling.test.ts',
  },
  {
    id: 'overload-fills-log',
    bug: 'A leader admits commands however much work its log holds.',
    breaks: ['Calls Wait Their Turn', 'Accepted Work Goes First'],
    text: replaceIn(
      'actors/overload/admissionQueue.ts',
      'this.#backlog.ms <= limitMs',
      'limitMs >= 0',
    ),
    searchSpace: 'cluster',
    unitTest: 'actors/overload/admissionQueue.test.ts',
  },
  {
    id: 'advancing-queue-times-out',
    bug: 'A command without a timeout ends after 5 s, although its queue advances.',
    breaks: ['Calls Wait Their Turn'],
    text: replaceIn('actors/overload/waitingCalls.ts', 'this.advancedMs = resultMs;', ''),
    searchSpace: 'cluster',
    unitTest: 'actors/routing/routerOutcomes.test.ts',
  },
  {
    id: 'apply-lag-ignored',
    bug: 'A leader keeps its speed although no majority can apply as fast.',
    breaks: ['A Majority Keeps Up'],
    text: replaceIn('machines/rules/following.ts', 'event.ownApplyLagMs ?? 0', '0'),
    searchSpace: 'sessions',
  },
  {
    id: 'stale-server-keeps-watchers',
    bug: 'A server that is far behind or cut off keeps its remote watchers.',
    breaks: ['Watchers Leave Stale Servers'],
    text: replaceIn('actors/routing/requestHandler.ts', 'this.#staleness.onWatch();', ''),
    searchSpace: 'sessions',
  },
  {
    id: 'replaying-leader-stays',
    bug: 'A new leader replays its log while a follower could serve at once.',
    breaks: ['Replaying Leaders Hand Over'],
    text: replaceIn('actors/overload/replayHandOver.ts', 'if (!isAhead)', 'if (true)'),
    searchSpace: 'sessions',
  },
  {
    id: 'urgent-command-waits',
    bug: 'Operators and accepted work wait behind new commands.',
    breaks: ['Accepted Work Goes First'],
    text: replaceIn(
      'actors/overload/admissionQueue.ts',
      '!lacksMemory && this.#isUrgent(request)',
      'false',
    ),
    searchSpace: 'cluster',
    unitTest: 'actors/overload/admissionQueue.test.ts',
  },
  {
    id: 'timers-keep-turn',
    bug: 'Every entry fires due timers, however long they take.',
    breaks: ['Work Takes Turns'],
    text: replaceIn(
      'services/replicated/leader/speculation/turns.ts',
      'this.#timersMs <= 0',
      'false',
    ),
    searchSpace: 'cluster',
    unitTest: 'services/replicated/leader/speculation/turns.all.test.ts',
  },
  {
    id: 'messages-keep-turn',
    bug: 'An entry delivers messages, however long they take.',
    breaks: ['Work Takes Turns'],
    text: replaceIn(
      'services/replicated/leader/speculation/turns.ts',
      'this.#messagesMs <= 0',
      'false',
    ),
    searchSpace: 'cluster',
    unitTest: 'services/replicated/leader/speculation/turns.all.test.ts',
  },
  {
    id: 'repair-waits',
    bug: "An operator's repair counts as a new call of a client.",
    breaks: ['Accepted Work Goes First'],
    text: replaceIn(
      'services/replicated/model/state/commandCodec.ts',
      "'retry', 'forget'",
      "'retry', 'forget', 'repair'",
    ),
    searchSpace: 'cluster',
    unitTest: 'services/replicated/model/state/commandCodec.test.ts',
  },
  {
    id: 'refusal-hides-attempt',
    bug: 'A refused retry is reported as not done, although an earlier attempt may have run.',
    breaks: ['Refused Calls Have No Effect'],
    text: replaceIn(
      'machines/client/rules/requests.ts',
      'return !mayHaveEffect(',
      'return true || !mayHaveEffect(',
    ),
    searchSpace: 'cluster',
    unitTest: 'machines/client/rules/requests.test.ts',
  },
  {
    id: 'result-of-earlier-instance',
    bug: 'A wait for a result gets the end of an earlier instance with the same key.',
    breaks: ['Results Report Their Own End'],
    text: replaceIn(
      'services/replicated/client/waitForEnd.ts',
      'let after = from;',
      'let after = 0;',
    ),
    searchSpace: 'cluster',
    unitTest: 'services/replicated/client/resultCall.test.ts',
  },
  {
    id: 'retry-goes-last',
    bug: 'After a transfer, a router sends a retried command behind later ones.',
    breaks: ['Commands Keep Their Order'],
    text: replaceIn('actors/routing/router.ts', 'inSessionOrder(this.#queue)', 'this.#queue'),
    unitTest: 'actors/routing/routerOutcomes.test.ts',
    searchSpace: 'cluster',
  },
];
