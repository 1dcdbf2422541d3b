/** Mutants of membership changes (§6, thesis §4). */

import type { EventOf, ServerContext } from '../../machines/context.js';
import * as changing from '../../machines/rules/membership.js';
import { PeerVerifier } from '../../sim/network/peerIdentity.js';
import type { Schedule } from '../../sim/schedule.js';
import { commandsEvery, faultAt, faultFree } from './baseSchedule.js';
import { type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

/** A schedule with three initial members and two spare servers that can join later. */
const withSpareServers: Schedule<number> = {
  ...faultFree,
  servers: 5,
  founders: 3,
  quietMs: 4_000,
};

/** The hand-written schedules that expose the injected membership bugs, by mutant id. */
const memberSchedules: Readonly<Record<string, Schedule<number>>> = {
  /** A newly elected leader with a slow disk is asked to remove a member. */
  B42: {
    ...withSpareServers,
    slowDisksMs: [30, 30, 30],
    windows: [
      faultAt(1_000, 800, { kind: 'isolate', server: 'leader' }),
      { at: 1_001, when: 'elected', dur: 100, fault: { kind: 'change', to: [0, 1] } },
    ],
  },
  /** Two members are replaced, and the old majority is cut off during the change. */
  B43: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 3, 4] }),
      faultAt(1_008, 600, { kind: 'partition', side: [1, 2] }),
    ],
    load: commandsEvery(1_000, 1_400, 10),
  },
  /** The leader is cut off just after a learner has started to catch up. */
  B47: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_012, 800, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /**
   * In a cluster of two, the leader removes itself. It is cut off before its last entry arrives.
   */
  'members-last-entry': {
    ...withSpareServers,
    servers: 2,
    founders: 2,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [1] }),
      faultAt(1_004, 800, { kind: 'isolate', server: 'committer' }),
    ],
  },
  /** The leader is cut off during a joint configuration. */
  B48: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1] }),
      faultAt(1_004, 60_000, { kind: 'isolate', server: 'leader' }),
    ],
  },
  /** Three changes are requested within 2 ms. */
  B49: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 500, { kind: 'change', to: [0, 1, 2, 3] }),
      faultAt(1_001, 500, { kind: 'change', to: [0, 1] }),
      faultAt(1_002, 500, { kind: 'change', to: [1, 2] }),
    ],
  },
  /** One server misses commits. Of the other two, one loses its disk and one is cut off. */
  B50: {
    ...withSpareServers,
    servers: 3,
    windows: [
      faultAt(900, 141, { kind: 'isolate', server: 'upToDate' }),
      faultAt(1_039, 5, { kind: 'rejoin', server: 'upToDate' }),
      faultAt(1_040, 1_500, { kind: 'isolate', server: 'leader' }),
    ],
    load: commandsEvery(950, 1_030, 5),
  },
  /** A removed server returns with an empty folder, and is added again under its old id. */
  B23: {
    ...withSpareServers,
    windows: [
      faultAt(1_000, 200, { kind: 'change', to: [0, 1] }),
      faultAt(1_300, 10, { kind: 'rejoin', server: 2 }),
      faultAt(1_400, 300, { kind: 'change', to: [0, 1, 2] }),
    ],
  },
};

interface GuardArguments<E> {
  readonly context: ServerContext;
  readonly event: E;
}

export const membershipMutants: readonly Mutant[] = [
  {
    id: 'B23',
    bug: 'A server that was removed is added again under its old id.',
    breaks: ['Retired for Good'],
    pinned: memberSchedules.B23!,
    text: replaceIn(
      'machines/rules/membership.ts',
      'wanted.find((id) => config.retired.includes(id))',
      'undefined',
    ),
  },
  {
    id: 'B42',
    bug: 'A leader changes the members before it has committed an entry of its term.',
    breaks: ['One Change at a Time'],
    pinned: memberSchedules.B42!,
    text: [
      ...replaceIn(
        'machines/leader.ts',
        "establishing: { always: { guard: 'hasCommittedNoOp', target: 'serving' } }",
        `establishing: {
          always: { guard: 'hasCommittedNoOp', target: 'serving' },
          on: { ChangeMembers: { guard: 'mayChange', actions: 'changeMembers' } },
        }`,
      ),
      ...replaceIn(
        'actors/membership/members.ts',
        'currentContext.commitIndex < currentContext.leadership.noOpIndex',
        'false',
      ),
    ],
  },
  {
    id: 'B43',
    bug: 'A joint configuration requires only a majority of the new members.',
    breaks: ['Durable Commits', 'Leader Completeness', 'Election Safety'],
    pinned: memberSchedules.B43!,
    text: replaceIn(
      'machines/configuration.ts',
      'outgoing.length === 0 ? [members] : [members, outgoing]',
      '[members]',
    ),
  },
  {
    id: 'B44',
    bug: 'A follower keeps its old configuration although its log has a newer one.',
    breaks: ['Configuration Follows the Log'],
    text: replaceIn(
      'machines/rules/following.ts',
      "newEntries.some((entry) => entry.kind === 'configuration')",
      'false',
    ),
  },
  {
    id: 'B46',
    bug: 'A snapshot does not hold the configuration.',
    breaks: ['Configuration Follows the Log', 'Progress'],
    pinned: mutantSchedules.B46!,
    text: replaceIn(
      'actors/applying/applier.ts',
      'configuration: this.#configuration,',
      'configuration: noConfiguration,',
    ),
  },
  {
    id: 'B46b',
    bug: 'A snapshot holds the members, but not the retired ids.',
    breaks: ['Configuration Follows the Log', 'Retired for Good'],
    text: replaceIn(
      'actors/snapshots/snapshotFormat.ts',
      'encodeConfiguration(content.configuration)',
      'encodeConfiguration({ ...content.configuration, retired: [] })',
    ),
  },
  {
    id: 'B47',
    bug: 'A learner campaigns.',
    breaks: ['Only Voters Lead'],
    pinned: memberSchedules.B47!,
    machine: provide({
      guards: { mayCampaign: ({ context }: GuardArguments<unknown>) => context.disk === 'ok' },
    }),
  },
  {
    id: 'B47b',
    bug: 'A new voter refuses to vote until it knows that it is a voter.',
    breaks: [],
    text: replaceIn(
      'machines/raft.ts',
      'event.term > context.currentTerm && election.isUpToDate(context, event)',
      `event.term > context.currentTerm && election.isUpToDate(context, event) &&
          election.mayCampaign(context)`,
    ),
    unitTest: 'properties/goldenScripts.test.ts',
  },
  {
    id: 'B48',
    bug: 'Only the leader that entered a joint configuration leaves it.',
    breaks: ['Changes End'],
    pinned: memberSchedules.B48!,
    machine: provide({
      guards: {
        isChangeDue: ({ context, event }: GuardArguments<EventOf<'timer.heartbeat'>>) =>
          changing.isChangeDue(context, event) &&
          context.log.termAt(context.configuration.index) === context.currentTerm,
      },
    }),
  },
  {
    id: 'B49',
    bug: 'A change begins before the last one is committed.',
    breaks: ['One Change at a Time'],
    pinned: memberSchedules.B49!,
    text: replaceIn(
      'machines/rules/membership.ts',
      "return changeState(config) === 'settled' && config.index <= commitIndex;",
      "return changeState(config) === 'settled';",
    ),
  },
  {
    id: 'B50',
    bug: 'Peers accept a server that returns with an empty disk under its old id.',
    breaks: ['Leader Completeness', 'Durable Votes', 'State Machine Safety', 'Election Safety'],
    pinned: memberSchedules.B50!,
    part: { target: PeerVerifier.prototype, method: 'accepts', wrap: () => () => true },
  },
  {
    id: 'members-last-entry',
    bug: 'A removed leader does not campaign, although only it has the removal entry.',
    breaks: ['Progress'],
    pinned: memberSchedules['members-last-entry']!,
    machine: provide({
      guards: {
        mayCampaign: ({ context: { id, configuration, disk } }: GuardArguments<unknown>) =>
          disk === 'ok' && configuration.voters.some((voters) => voters.includes(id)),
      },
    }),
  },
];
