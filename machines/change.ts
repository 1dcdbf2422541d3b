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

/** The feature level that adds membership changes. All servers need it before the first change. */
export const membersLevel = 3;

/** Returns the phase of the membership change that a configuration describes. */
export function changeState(c: Configuration): 'settled' | 'learning' | 'joint' {
  if (c.outgoing.length > 0) return 'joint';
  return c.wanted.length > 0 ? 'learning' : 'settled';
}

/** Returns the ids of the voters; in a joint configuration, those of the new half. */
export function votersOf(c: Configuration): readonly ServerId[] {
  return c.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
}

/**
 * Returns the first configuration of a change to the voters `wanted`: learning if it adds servers,
 * joint if it only removes servers, and settled if it only updates addresses. `knownMembers`
 * supplies the current address of every server.
 */
export function changeTo(
  c: Configuration,
  wanted: readonly ServerId[],
  known: readonly Member[],
  founding = c.founding,
): Configuration {
  const before = votersOf(c);
  const as = (role: Member['role']) => (id: ServerId) => ({ ...memberOf(id, c, known), role });
  const newcomers = wanted.filter((id) => !before.includes(id));
  const voters = before.map(as('voter'));
  if (newcomers.length > 0) {
    return next(c, [...voters, ...newcomers.map(as('learner'))], [], { wanted, founding });
  }
  if (wanted.length === before.length) return next(c, voters, [], { wanted: [], founding });
  return next(c, wanted.map(as('voter')), voters, { wanted, founding });
}

/** Returns the joint configuration, which follows once the learners have caught up. */
export function joint(c: Configuration): Configuration {
  const voters = c.members.filter(({ role }) => role === 'voter');
  const members = c.wanted.map((id) => ({ ...memberOf(id, c, []), role: 'voter' as const }));
  return next(c, members, voters);
}

/** Returns the final configuration of a change. The ids of removed servers are retired. */
export function settled(c: Configuration): Configuration {
  return next(c, c.members, [], { wanted: [] });
}

/**
 * Returns a single-server configuration for disaster recovery after the loss of a majority. It is
 * written offline and bypasses consensus.
 */
export function alone(c: Configuration, id: ServerId, founding: string): Configuration {
  return next(c, [{ ...memberOf(id, c, []), role: 'voter' }], [], { wanted: [], founding });
}

/** Builds the successor of `config`, retiring every id that is in neither half. */
function next(
  c: Configuration,
  members: readonly Member[],
  outgoing: readonly Member[] = [],
  changes: Partial<ChangeRecord> = {},
): Configuration {
  const left = [...members, ...outgoing].map(({ id }) => id);
  const gone = [...c.members, ...c.outgoing].map(({ id }) => id).filter((id) => !left.includes(id));
  const retired = [...new Set([...c.retired, ...gone])];
  const { wanted, founding } = c;
  const record = { wanted, founding, level: Math.max(c.level, membersLevel), ...changes, retired };
  return configuration(0, members, outgoing, record);
}

function memberOf(id: ServerId, c: Configuration, known: readonly Member[]): Member {
  return [...known, ...c.members, ...c.outgoing].find((member) => member.id === id)!;
}

type ChangeEvent =
  | { type: 'ChangeMembers'; wanted: readonly ServerId[]; known: readonly Member[] }
  | { type: 'committed'; hasCaughtUp: boolean };

interface Step {
  readonly context: { readonly configuration: Configuration };
  readonly event: ChangeEvent;
}

const bringsNobody = ({ context, event }: Step): boolean =>
  event.type === 'ChangeMembers' &&
  event.wanted.every((id) => votersOf(context.configuration).includes(id));

const changeSetup = setup({
  types: {
    context: {} as Step['context'],
    events: {} as ChangeEvent,
    input: {} as { members: readonly Member[] },
  },
  guards: {
    bringsNobody,
    changesNobody: (step) =>
      bringsNobody(step) &&
      step.event.type === 'ChangeMembers' &&
      step.event.wanted.length === votersOf(step.context.configuration).length,
    hasCaughtUp: ({ event }) => event.type === 'committed' && event.hasCaughtUp,
  },
  actions: {
    changeTo: assign(({ context, event }) => {
      if (event.type !== 'ChangeMembers') return {};
      return { configuration: changeTo(context.configuration, event.wanted, event.known) };
    }),
    joint: assign(({ context }) => ({ configuration: joint(context.configuration) })),
    settled: assign(({ context }) => ({ configuration: settled(context.configuration) })),
  },
});

/** A membership change as a statechart over the functions above. */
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
