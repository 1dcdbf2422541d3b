/**
 * Builds the machines without the part that a golden script names in its `removes:` line: a part of
 * a chart (`follower RequestVoteRequest line 3, guard mayGrantVote`) or a condition (`isUpToDate in
 * mayGrantVote`). The removal must change the script's trace.
 */
import { createMachine } from 'xstate';
import { candidate } from '../../../machines/candidate.js';
import { clientMachine } from '../../../machines/client/client.js';
import { initialContext } from '../../../machines/context.js';
import { follower } from '../../../machines/follower.js';
import { leader } from '../../../machines/leader.js';
import { preCandidate } from '../../../machines/preCandidate.js';
import { raft } from '../../../machines/raft.js';
import { server } from '../../../machines/server.js';
import type { Mutant } from '../../mutants/mutant.js';
import { type State, withoutOnePart } from '../chartMutants.js';
import type { GoldenMachines } from './goldenCluster.js';
import { withoutCondition } from './goldenConditions.js';

/** Machines with one part removed, or with a method replaced. */
export type Removal = GoldenMachines & Pick<Mutant, 'part'>;

/** The unmodified machines. */
export const intactMachines: GoldenMachines = { server, client: clientMachine };

const roles: Readonly<Record<string, State>> = { follower, preCandidate, candidate, leader };
const everyRole = 'every role';

/** Returns the machines without the named part. For an unknown name, throws with the known ones. */
export function machinesWithout(name: string): Removal {
  const condition = withoutCondition[name];
  if (condition !== undefined) {
    const { machine = server, part } = condition;
    return { ...intactMachines, server: machine, ...(part && { part }) };
  }
  const chart = [...Object.keys(roles), everyRole, 'client'].find((chartName) =>
    name.startsWith(`${chartName} `),
  );
  const parts = chart === undefined ? [] : [...withoutOnePart(stateOf(chart))];
  const match = parts.find(({ lacks }) => `${chart} ${lacks}` === name);
  if (match === undefined) {
    const partNames = parts.map(({ lacks }) => `${chart} ${lacks}`);
    const knownNames = chart === undefined ? Object.keys(withoutCondition) : partNames;
    throw new Error(`nothing is called "${name}"; there are:\n  ${knownNames.join('\n  ')}`);
  }
  return { ...intactMachines, ...withState(chart!, match.rest) };
}

function stateOf(chart: string): State {
  if (chart === 'client') return clientMachine.config as unknown as State;
  if (chart === everyRole) return { on: (server.config as unknown as State).on! };
  return roles[chart]!;
}

function withState(chart: string, state: State): Partial<GoldenMachines> {
  if (chart === 'client') {
    const machine = createMachine(state as never).provide(clientMachine.implementations as never);
    return { client: machine as unknown as typeof clientMachine };
  }
  const isAll = chart === everyRole;
  const machine = raft.createMachine({
    id: 'raft',
    initial: 'follower',
    context: initialContext,
    on: (isAll ? state.on : server.config.on) as never,
    states: { ...roles, ...(isAll ? {} : { [chart]: state }) } as never,
    options: { maxIterations: 50 },
  });
  return { server: machine as unknown as typeof server };
}
