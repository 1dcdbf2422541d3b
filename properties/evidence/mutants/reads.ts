/** Mutants of linearizable reads and leases. Each allows a stale read. */

import { ReadQueue } from '../../../actors/pending/readQueue.js';
import * as leading from '../../../machines/rules/leading.js';
import * as reading from '../../../machines/rules/reads.js';
import type { EventOf, RuleResult, ServerContext } from '../../../machines/state/context.js';
import { rule } from '../../../machines/xstate/rule.js';
import { buggyMachines } from '../../search/playground/buggyMachines.js';
import { type GuardArguments, type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const readMutants: readonly Mutant[] = [
  {
    id: 'B34',
    bug: 'A new leader serves reads before an entry of its term is committed.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    pinned: mutantSchedules.B34!,
    machine: provide({ actions: { startReadRound: rule(readWithoutNoOp) } }),
  },
  {
    id: 'B36',
    bug: 'A leader serves a read without confirming that it still leads.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    pinned: mutantSchedules.B36!,
    machine: buggyMachines.B36!,
  },
  {
    id: 'B37',
    bug: 'A confirmed read is served before the state machine has reached the read index.',
    breaks: ['Fresh Reads'],
    pinned: mutantSchedules.B34!,
    part: {
      target: ReadQueue.prototype,
      method: 'takeReady',
      wrap: (takeReady) =>
        function () {
          return takeReady.call(this, Number.POSITIVE_INFINITY);
        },
    },
  },
  {
    id: 'B38',
    bug: 'A lease counts from the arrival of a response, not the sending of the request.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    machine: provide({ actions: { recordMatch: rule(leaseFromReceipt) } }),
    pinned: mutantSchedules.B38!,
  },
  {
    id: 'B39',
    bug: 'A lease ignores clock drift.',
    breaks: ['Fresh Reads'],
    pinned: mutantSchedules.B39!,
    text: replaceIn(
      'machines/rules/reads.ts',
      'ownLeaseMs(settings) * (1 - settings.clockDriftPercentMax / 100)',
      'ownLeaseMs(settings)',
    ),
    unitTest: 'machines/rules/leases.test.ts',
  },
  {
    id: 'B40',
    bug: 'A leader keeps its lease after sending TimeoutNow.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    machine: provide({ guards: { holdsLease: holdsLeaseAfterTimeoutNow } }),
    pinned: mutantSchedules.B40!,
  },
  {
    id: 'lease-unequal',
    bug: 'A lease ignores that the followers have a shorter election timeout.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    text: replaceIn('machines/rules/leading.ts', 'leaseStartOf(context, event)', 'event.sentMs'),
  },
  {
    id: 'lease-restart',
    bug: 'A server that restarts with other settings forgets the lease that it has granted.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    text: replaceIn('machines/rules/grace.ts', 'atMs < context.earlierLeaseEndMs', 'false'),
    unitTest: 'machines/rules/grace.test.ts',
  },
  {
    id: 'read-refusal',
    bug: 'A rejection confirms reads, although it may refer to a message of an older term.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/leading.ts',
      'return handleResponse(context, withoutSendTime(event), progress.round, next);',
      'return handleResponse(context, event, event.round, next);',
    ),
    unitTest: 'machines/rules/reads.test.ts',
  },
  {
    id: 'read-chunk',
    bug: 'A request for the next snapshot chunk confirms the latest reads.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'return handleResponse(context, timing, progress.round, next, effects);',
      `return handleResponse(
          context, timing, context.leadership.round, next, effects);`,
    ),
  },
  {
    id: 'read-installed',
    bug: 'A follower that has installed a snapshot confirms the latest reads.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'const { round } = progress;',
      'const { round } = context.leadership;',
    ),
  },
  {
    id: 'read-snapshotting',
    bug: 'A follower that is receiving a snapshot counts as confirming every read.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/reads.ts',
      'server === id ? round : (progress[server]?.round ?? 0)',
      `server === id || progress[server]?.state === 'snapshotting'
          ? round : (progress[server]?.round ?? 0)`,
    ),
  },
  {
    id: 'lease-chunk',
    bug: 'The response to a snapshot chunk renews the lease, however late it arrives.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/snapshots.ts',
      'const timing = withoutSendTime(event);',
      'const timing = { from: event.from, atMs: event.atMs, sentMs: event.atMs };',
    ),
    unitTest: 'machines/rules/leases.test.ts',
  },
  {
    id: 'lease-given-up',
    bug: 'A lease becomes valid again when a transfer is aborted.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/transfer.ts',
      ', transfer: undefined } }',
      ', transfer: undefined, hasToldTimeoutNow: false } }',
    ),
    unitTest: 'machines/rules/leases.test.ts',
  },
  {
    id: 'lease-transferring',
    bug: 'A lease is suspended only while a transfer is in progress.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/reads.ts',
      'if (!settings.leaseReads || hasToldTimeoutNow) return false;',
      'if (!settings.leaseReads || context.leadership.transfer?.isTold) return false;',
    ),
    unitTest: 'machines/rules/leases.test.ts',
  },
  {
    id: 'lease-told-late',
    bug: 'A TimeoutNow that is sent after the successor catches up does not end the lease.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/transfer.ts',
      'hasToldTimeoutNow: true',
      'hasToldTimeoutNow: context.leadership.transfer === undefined',
    ),
  },
  {
    id: 'lease-commit',
    bug: 'After an aborted transfer, the next commit restores the lease.',
    breaks: ['Confirmed Reads'],
    text: replaceIn(
      'machines/rules/leading.ts',
      'patchLeadership(leadership, { isNoticeDue: true })',
      'patchLeadership(leadership, { isNoticeDue: true, hasToldTimeoutNow: false })',
    ),
  },
];

function readWithoutNoOp(context: ServerContext, event: EventOf<'ReadRequest'>): RuleResult {
  const leadership = context.leadership!;
  const withoutNoOp = { ...context, leadership: { ...leadership, noOpIndex: 0 } };
  const { patch, effects } = reading.startReadRound(withoutNoOp, event);
  const { noOpIndex } = leadership;
  return { patch: { leadership: { ...patch.leadership!, noOpIndex } }, effects };
}

function leaseFromReceipt(
  context: ServerContext,
  event: EventOf<'AppendEntriesResponse'>,
): RuleResult {
  return leading.recordMatch(context, { ...event, sentMs: event.atMs });
}

function holdsLeaseAfterTimeoutNow({ context, event }: GuardArguments<'ReadRequest'>): boolean {
  const leadership = { ...context.leadership!, hasToldTimeoutNow: false };
  return reading.holdsLease({ ...context, leadership }, event);
}
