/** Known bugs of linearizable reads and leases: each lets a read see less than it must. */
import { ReadQueue } from '../../actors/pending/readQueue.js';
import type { EventOf, Outcome, ServerContext } from '../../machines/context.js';
import { rule } from '../../machines/rule.js';
import * as leading from '../../machines/rules/leading.js';
import * as reading from '../../machines/rules/reading.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';

export const readMutants: readonly Mutant[] = [
  {
    id: 'B34',
    bug: 'A new leader answers reads before an entry of its term is committed.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    pinned: mutantSchedules.B34!,
    machine: provide({ actions: { startReadRound: rule(readWithoutNoOp) } }),
  },
  {
    id: 'B36',
    bug: 'A read is answered without asking anybody whether this is still the leader.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    pinned: mutantSchedules.B36!,
    machine: provide({ actions: { startReadRound: rule(reading.confirmByLease) } }),
  },
  {
    id: 'B37',
    bug: 'A confirmed read is answered before the state machine has got so far.',
    breaks: ['Fresh Reads'],
    pinned: mutantSchedules.B34!,
    part: {
      of: ReadQueue.prototype,
      method: 'takeReady',
      by: (takeReady) =>
        function () {
          return takeReady.call(this, Number.POSITIVE_INFINITY);
        },
    },
  },
  {
    id: 'B38',
    bug: 'A lease counts from when an answer arrives, not from when it was asked for.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    machine: provide({ actions: { recordMatch: rule(leaseFromReceipt) } }),
    pinned: mutantSchedules.B38!,
  },
  {
    id: 'B39',
    bug: 'A lease makes no allowance for clocks that run apart.',
    breaks: ['Fresh Reads'],
    pinned: mutantSchedules.B39!,
    text: [
      {
        file: 'machines/rules/reading.ts',
        find: 'electionTimeoutMinMs * (1 - clockDriftPercentMax / 100)',
        replace: 'electionTimeoutMinMs + 0 * clockDriftPercentMax',
      },
    ],
    unitTest: 'machines/leases.test.ts',
  },
  {
    id: 'B40',
    bug: 'A leader keeps its lease when it has told another server to stand for election at once.',
    breaks: ['Confirmed Reads', 'Fresh Reads'],
    machine: provide({ guards: { holdsLease: keepsLease } }),
    pinned: mutantSchedules.B40!,
  },
  {
    id: 'read-refusal',
    bug: 'A refusal confirms reads, though it may be about what the leader sent in an older term.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/leading.ts',
        find: 'return afterAnswer(context, withoutTime(event), progress.round, next);',
        replace: 'return afterAnswer(context, event, event.round, next);',
      },
    ],
    unitTest: 'machines/reads.test.ts',
  },
  {
    id: 'read-chunk',
    bug: 'A follower that asks for the next piece of a snapshot confirms the latest reads.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/snapshots.ts',
        find: 'return afterAnswer(context, answer, progress.round, next, effects);',
        replace: `return afterAnswer(
          context, answer, context.leadership.round, next, effects);`,
      },
    ],
  },
  {
    id: 'read-installed',
    bug: 'A follower that has installed a snapshot confirms the latest reads.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/snapshots.ts',
        find: 'const { round } = progress;',
        replace: 'const { round } = context.leadership;',
      },
    ],
  },
  {
    id: 'read-snapshotting',
    bug: 'Reads do not wait for followers that get a snapshot, and count them as if they agreed.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/reading.ts',
        find: 'server === id ? round : (progress[server]?.round ?? 0)',
        replace: `server === id || progress[server]?.state === 'snapshotting'
          ? round : (progress[server]?.round ?? 0)`,
      },
    ],
  },
  {
    id: 'lease-chunk',
    bug: 'A piece of a snapshot renews the lease when its answer comes, however late that is.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/snapshots.ts',
        find: 'const answer = withoutTime(event);',
        replace: 'const answer = { from: event.from, atMs: event.atMs, sentMs: event.atMs };',
      },
    ],
    unitTest: 'machines/leases.test.ts',
  },
  {
    id: 'lease-given-up',
    bug: 'When a leader gives up handing over, its lease holds again.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/transfer.ts',
        find: ', transfer: undefined } }',
        replace: ', transfer: undefined, hasToldTimeoutNow: false } }',
      },
    ],
    unitTest: 'machines/leases.test.ts',
  },
  {
    id: 'lease-transferring',
    bug: 'A lease ends only for as long as a leader hands over.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/reading.ts',
        find: 'if (!settings.leaseReads || hasToldTimeoutNow) return false;',
        replace: 'if (!settings.leaseReads || context.leadership.transfer?.isTold) return false;',
      },
    ],
    unitTest: 'machines/leases.test.ts',
  },
  {
    id: 'lease-told-late',
    bug: 'A successor that has to catch up before it is told to stand does not end the lease.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/transfer.ts',
        find: 'hasToldTimeoutNow: true',
        replace: 'hasToldTimeoutNow: context.leadership.transfer === undefined',
      },
    ],
  },
  {
    id: 'lease-commit',
    bug: 'After a transfer that was given up, the next commit brings the lease back.',
    breaks: ['Confirmed Reads'],
    text: [
      {
        file: 'machines/rules/heartbeatTimer.ts',
        find: 'changedLeadership(leadership, { isNoticeDue: true })',
        replace: 'changedLeadership(leadership, { isNoticeDue: true, hasToldTimeoutNow: false })',
      },
    ],
  },
];

type ReadRequest = EventOf<'ReadRequest'>;

function readWithoutNoOp(context: ServerContext, event: ReadRequest): Outcome {
  const office = context.leadership!;
  const early = { ...context, leadership: { ...office, noOpIndex: 0 } };
  const { patch, effects } = reading.startReadRound(early, event);
  const { noOpIndex } = office;
  return { patch: { leadership: { ...patch.leadership!, noOpIndex } }, effects };
}

function leaseFromReceipt(
  context: ServerContext,
  event: EventOf<'AppendEntriesResponse'>,
): Outcome {
  return leading.recordMatch(context, { ...event, sentMs: event.atMs });
}

interface ReadArguments {
  readonly context: ServerContext;
  readonly event: ReadRequest;
}

function keepsLease({ context, event }: ReadArguments): boolean {
  const leadership = { ...context.leadership!, hasToldTimeoutNow: false };
  return reading.holdsLease({ ...context, leadership }, event);
}
