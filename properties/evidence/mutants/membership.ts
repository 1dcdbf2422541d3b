/** Mutants of membership changes (§6, thesis §4). */

import { KnownServers } from '../../../actors/transport/knownServers.js';
import * as changing from '../../../machines/rules/membership.js';
import { type GuardArguments, type Mutant, provide } from './mutant.js';
import { mutantSchedules } from './mutantSchedules.js';
import { replaceIn } from './sourceReplacement.js';

export const membershipMutants: readonly Mutant[] = [
  {
    id: 'B23',
    bug: 'A server that was removed is added again under its old id.',
    // The handshake also rejects a known id with a new store, so no run shows this bug alone.
    breaks: [],
    unitTest: 'machines/rules/membershipChanges.test.ts',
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
    pinned: mutantSchedules.B42!,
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
    pinned: mutantSchedules.B43!,
    text: replaceIn(
      'machines/state/configuration.ts',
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
    pinned: mutantSchedules.B47!,
    machine: provide({
      guards: { mayCampaign: ({ context }: GuardArguments) => context.disk === 'ok' },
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
    unitTest: 'properties/evidence/scripts/goldenScripts.test.ts',
  },
  {
    id: 'B48',
    bug: 'Only the leader that entered a joint configuration leaves it.',
    breaks: ['Changes End'],
    pinned: mutantSchedules.B48!,
    machine: provide({
      guards: {
        isChangeDue: ({ context, event }: GuardArguments<'timer.heartbeat'>) =>
          changing.isChangeDue(context, event) &&
          context.log.termAt(context.configuration.index) === context.currentTerm,
      },
    }),
  },
  {
    id: 'B49',
    bug: 'A change begins before the last one is committed.',
    breaks: ['One Change at a Time'],
    pinned: mutantSchedules.B49!,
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
    pinned: mutantSchedules.B50!,
    part: {
      target: KnownServers.prototype,
      method: 'validateStoreId',
      wrap: () => () => undefined,
    },
  },
  {
    id: 'members-last-entry',
    bug: 'A removed leader does not campaign, although only it has the removal entry.',
    breaks: ['Progress'],
    pinned: mutantSchedules['members-last-entry']!,
    machine: provide({
      guards: {
        mayCampaign: ({ context: { id, configuration, disk } }: GuardArguments) =>
          disk === 'ok' && configuration.voters.some((voters) => voters.includes(id)),
      },
    }),
  },
];
