/** Runs the chart of a single role for exploration, and records the transitions that it takes. */
import {
  type ActorLogic,
  type AnyActorScope,
  type AnyTransitionDefinition,
  createActor,
  type Snapshot,
} from 'xstate';
import { type Role, roleMachine, type ServerSnapshot } from '../../machines/server.js';
import type { ServerEvent, ServerInput } from '../../machines/state/context.js';
import type { Effect } from '../../machines/state/effects.js';
import { onTransitionsTaken } from '../../machines/xstate/xstateInternals.js';
import { transitionNames } from '../../properties/laws/transitionCounter.js';

/** A snapshot of the chart, with the effects of the step that led to it. */
export type ChartState = Snapshot<unknown> & {
  readonly snapshot: ServerSnapshot;
  readonly effects: readonly Effect[];
};

export interface RoleChart {
  readonly logic: ActorLogic<ChartState, ServerEvent, ServerInput>;
  /** Returns the role's transitions that have not been taken yet. */
  untaken(): readonly string[];
}

export function roleChart(role: Role, input: ServerInput): RoleChart {
  const machine = roleMachine(role);
  const names = transitionNames(machine.states[role]!);
  const taken = new Set<AnyTransitionDefinition>();
  // The actor is never started. It reports all transitions, even eventless ones.
  const self = createActor(machine, { input });
  onTransitionsTaken(self, (transitions) => transitions.forEach((item) => taken.add(item)));
  let effects: Effect[] = [];
  const scope: Partial<AnyActorScope> = {
    self,
    system: self.system,
    id: '',
    sessionId: '',
    actionExecutor: ({ type, params }) => {
      if (type === 'perform') effects.push(...(params as { effects: Effect[] }).effects);
    },
  };
  const chartState = (snapshot: ServerSnapshot): ChartState => {
    const performed = effects;
    effects = [];
    return { status: 'active', output: undefined, error: undefined, snapshot, effects: performed };
  };
  const logic: RoleChart['logic'] = {
    getInitialSnapshot: () => {
      const first = machine.getInitialSnapshot(scope as AnyActorScope, input) as ServerSnapshot;
      return chartState(withContactTimes(first, input.nowMs));
    },
    transition: ({ snapshot }, event) =>
      chartState(machine.transition(snapshot, event, scope as AnyActorScope) as ServerSnapshot),
    getPersistedSnapshot: (persisted) => persisted,
  };
  const untaken = () =>
    [...names].filter(([transition]) => !taken.has(transition)).map(([, name]) => name);
  return { logic, untaken };
}

/** Sets a leader's contact times, which it lacks because no event made it enter the role. */
function withContactTimes(snapshot: ServerSnapshot, contactMs: number): ServerSnapshot {
  const { context } = snapshot;
  if (context.leadership === undefined) return snapshot;
  const progressEntries = Object.entries(context.leadership.progress);
  const progress = Object.fromEntries(progressEntries.map(([id, p]) => [id, { ...p, contactMs }]));
  const leadership = { ...context.leadership, progress };
  return { ...snapshot, context: { ...context, leadership } } as ServerSnapshot;
}
