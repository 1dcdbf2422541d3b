/**
 * Membership changes by joint consensus (§6).
 *
 * The latest configuration in the log determines the state of a change, so a new leader can resume
 * it. In *learning*, new servers replicate the log as non-voting learners (thesis §4.2.1). In
 * *joint*, every decision needs a majority of both the old and the new members. *Settled* means
 * that no change is in progress. The functions below compute the next configuration;
 * `changeMachine` presents the same functions as a statechart.
 */
import { assign, setup } from 'xstate';
import {
  type ChangeRecord,
  type Configuration,
  configuration,
  type Member,
} from './configuration.js';
import type { ServerId } from './entry.js';

/** The feature level that added membership changes. The first change writes it into the log. */
export const membershipFeatureLevel = 3;

/** Returns the phase of the membership change that a configuration describes. */
export function changeState(config: Configuration): 'settled' | 'learning' | 'joint' {
  if (config.outgoing.length > 0) return 'joint';
  return config.wanted.length > 0 ? 'learning' : 'settled';
}

/** Returns the ids of the voters. For a joint configuration, returns only the new voters. */
export function votersOf(config: Configuration): readonly ServerId[] {
  return config.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

/**
 * Returns the first configuration of a change whose target voters are `wanted`. The phase is
 * *learning* if the change adds servers. It is *joint* if the change only removes servers, and
 * *settled* if the change only updates addresses. `knownMembers` supplies the current address of
 * every server.
 */
export function changeTo(
  config: Configuration,
  wanted: readonly ServerId[],
  knownMembers: readonly Member[],
  fingerprint = config.founding,
): Configuration {
  const oldVoterIds = votersOf(config);
  const withRole = (role: Member['role']) => (id: ServerId) => ({
    ...findMember(id, config, knownMembers),
    role,
  });
  const learnerIds = wanted.filter((id) => !oldVoterIds.includes(id));
  const voters = oldVoterIds.map(withRole('voter'));
  if (learnerIds.length > 0) {
    return nextConfiguration(config, [...voters, ...learnerIds.map(withRole('learner'))], [], {
      wanted,
      founding: fingerprint,
    });
  }
  if (wanted.length === oldVoterIds.length)
    return nextConfiguration(config, voters, [], { wanted: [], founding: fingerprint });
  return nextConfiguration(config, wanted.map(withRole('voter')), voters, {
    wanted,
    founding: fingerprint,
  });
}

/** Returns the joint configuration, which follows once the learners have caught up. */
export function jointConfiguration(config: Configuration): Configuration {
  const voters = config.members.filter(({ role }) => role === 'voter');
  const members = config.wanted.map((id) => ({
    ...findMember(id, config, []),
    role: 'voter' as const,
  }));
  return nextConfiguration(config, members, voters);
}

/** Returns a change's final configuration. Removed ids go to `retired`, never to be reused. */
export function settledConfiguration(config: Configuration): Configuration {
  return nextConfiguration(config, config.members, [], { wanted: [] });
}

/** Returns a one-server configuration for disaster recovery, written offline without consensus. */
export function singleServerConfiguration(
  config: Configuration,
  id: ServerId,
  fingerprint: string,
): Configuration {
  return nextConfiguration(config, [{ ...findMember(id, config, []), role: 'voter' }], [], {
    wanted: [],
    founding: fingerprint,
  });
}

/** Builds the successor of `config`. Servers that are no longer members are added to `retired`. */
function nextConfiguration(
  config: Configuration,
  members: readonly Member[],
  outgoing: readonly Member[] = [],
  changes: Partial<ChangeRecord> = {},
): Configuration {
  const remainingIds = [...members, ...outgoing].map(({ id }) => id);
  const removedIds = [...config.members, ...config.outgoing]
    .map(({ id }) => id)
    .filter((id) => !remainingIds.includes(id));
  const retired = [...new Set([...config.retired, ...removedIds])];
  const { wanted, founding: fingerprint } = config;
  const record = {
    wanted,
    founding: fingerprint,
    level: Math.max(config.level, membershipFeatureLevel),
    ...changes,
    retired,
  };
  return configuration(0, members, outgoing, record);
}

function findMember(id: ServerId, config: Configuration, knownMembers: readonly Member[]): Member {
  return [...knownMembers, ...config.members, ...config.outgoing].find(
    (member) => member.id === id,
  )!;
}

type ChangeEvent =
  | { type: 'ChangeMembers'; wanted: readonly ServerId[]; known: readonly Member[] }
  | { type: 'committed'; hasCaughtUp: boolean };

interface ChartArgs {
  readonly context: { readonly configuration: Configuration };
  readonly event: ChangeEvent;
}

const addsNoVoters = ({ context, event }: ChartArgs): boolean =>
  event.type === 'ChangeMembers' &&
  event.wanted.every((id) => votersOf(context.configuration).includes(id));

const changeSetup = setup({
  types: {
    context: {} as ChartArgs['context'],
    events: {} as ChangeEvent,
    input: {} as { members: readonly Member[] },
  },
  guards: {
    bringsNobody: addsNoVoters,
    changesNobody: (args) =>
      addsNoVoters(args) &&
      args.event.type === 'ChangeMembers' &&
      args.event.wanted.length === votersOf(args.context.configuration).length,
    hasCaughtUp: ({ event }) => event.type === 'committed' && event.hasCaughtUp,
  },
  actions: {
    changeTo: assign(({ context, event }) => {
      if (event.type !== 'ChangeMembers') return {};
      return { configuration: changeTo(context.configuration, event.wanted, event.known) };
    }),
    joint: assign(({ context }) => ({ configuration: jointConfiguration(context.configuration) })),
    settled: assign(({ context }) => ({
      configuration: settledConfiguration(context.configuration),
    })),
  },
});

/** A membership change as a statechart. Its actions call the functions in this file. */
export const changeMachine = changeSetup.createMachine({
  id: 'change',
  initial: 'settled',
  context: ({ input }) => ({ configuration: configuration(0, input.members) }),
  states: {
    settled: {
      on: {
        ChangeMembers: [
          { guard: 'changesNobody', actions: 'changeTo' }, // only addresses change
          { guard: 'bringsNobody', target: 'joint', actions: 'changeTo' },
          { target: 'learning', actions: 'changeTo' },
        ],
      },
    },
    learning: {
      on: {
        committed: { guard: 'hasCaughtUp', target: 'joint', actions: 'joint' },
        ChangeMembers: { guard: 'changesNobody', target: 'settled', actions: 'changeTo' },
      },
    },
    joint: { on: { committed: { target: 'settled', actions: 'settled' } } },
  },
});
