/** Mutates a chart mechanically, and decides which mutants differ from it in behaviour. */
import type { AnyMachineSnapshot, AnyStateMachine, EventObject } from 'xstate';
import { historyText, stateText } from '../../testing/charts/formatState.js';
import { MachineModel, type Model, type ModelState } from '../../testing/charts/model/model.js';
import { amountMax, type Chart, machineOf, type State, type Transition } from './charts.js';

export interface Mutant {
  readonly kind: 'target' | 'guard' | 'action' | 'delay' | 'missing' | 'extra';
  readonly machine: AnyStateMachine;
}

/** Returns every chart that differs from `chart` by one mutation. */
export function mutantsOf(chart: Chart): readonly Mutant[] {
  const root = structuredClone(chart.root);
  const mutants: Mutant[] = [];
  /** Records the chart with one property replaced, or deleted if `value` is undefined. */
  const mutate = (kind: Mutant['kind'], owner: object, key: string, value: unknown): void => {
    const put = (item: unknown) =>
      item === undefined ? Reflect.deleteProperty(owner, key) : Reflect.set(owner, key, item);
    const original: unknown = Reflect.get(owner, key);
    put(value);
    mutants.push({ kind, machine: machineOf(structuredClone(root)) });
    put(original);
  };
  const mutateTransition = (transition: Transition, siblings: readonly string[]): void => {
    const { target, guard, actions } = transition;
    for (const other of siblings)
      if (other !== target) mutate('target', transition, 'target', other);
    for (const other of [undefined, 'increment', 'reset'])
      if (other !== actions) mutate('action', transition, 'actions', other);
    if (guard === undefined) return;
    mutate('guard', transition, 'guard', undefined);
    mutate('guard', guard.params, 'isNegated', guard.params.isNegated !== true);
    for (const by of [-1, 1]) mutate('guard', guard.params, 'value', guard.params.value + by);
  };
  const ownTypes = new Set(chart.events.map(({ type }) => type).filter((t) => !t.includes('.')));
  const visit = ({ states = {}, type }: State): void => {
    const siblings = Object.keys(states).filter((key) => states[key]!.type !== 'history');
    for (const state of siblings.map((key) => states[key]!)) {
      visit(state);
      if (type === 'parallel' || state.type === 'final') continue;
      const { on = {}, after = {} } = state;
      for (const table of [on, after]) {
        for (const [key, list] of Object.entries(table)) {
          for (const [index, transition] of list.entries()) {
            mutateTransition(transition, siblings);
            mutate('missing', table, key, list.length > 1 ? list.toSpliced(index, 1) : undefined);
          }
        }
      }
      for (const [delay, list] of Object.entries(after))
        for (const factor of [0.5, 2])
          mutate('delay', state, 'after', { [Number(delay) * factor]: list });
      for (const event of [...ownTypes].filter((name) => !(name in on)))
        for (const target of siblings)
          mutate('extra', state, 'on', { ...on, [event]: [{ target, reenter: true }] });
    }
  };
  visit(root);
  return mutants;
}

/** The part of a snapshot that a test's `check` compares. */
export type View = (snapshot: AnyMachineSnapshot) => string;

/** The search ends at this many pairs of states, because a mutant can count without bound. */
const pairsMax = 200;
const tickMs = 1_000;

/**
 * Whether some sequence of events and waits tells two machines apart. This is a breadth-first
 * search of their product, with every amount and with time in steps of one second.
 */
export function differs(chart: Chart, mutant: AnyStateMachine, view: View): boolean {
  const models = [machineOf(chart.root), mutant].map((machine) => new MachineModel(machine, {}));
  const events = chart.events.flatMap((event) => {
    if (!('amount' in event)) return event;
    if (event.amount !== amountMax) return [];
    return Array.from({ length: amountMax + 1 }, (_, amount) => ({ ...event, amount }));
  });
  const queue = [models.map((model) => model.initialState())];
  const seen = new Set<string>();
  for (const pair of queue) {
    for (const event of [undefined, ...events]) {
      if (event !== undefined && !models[0]!.canReceive(pair[0]!, event)) continue;
      let next: ModelState[];
      try {
        next = pair.map((state, index) => advance(models[index]!, state, event));
      } catch {
        return true; // The mutant does not handle an actor's error.
      }
      if (view(next[0]!.snapshot) !== view(next[1]!.snapshot)) return true;
      const key = next.map(keyOf).join();
      if (seen.has(key) || seen.size >= pairsMax) continue;
      seen.add(key);
      queue.push(next);
    }
  }
  return false;
}

/** Sends an event, or lets one tick pass if there is none. */
function advance(model: Model, state: ModelState, event: EventObject | undefined): ModelState {
  if (state.snapshot.status !== 'active') return state;
  if (event !== undefined) return model.step(state, event);
  const nowMs = state.clock.nowMs + tickMs;
  const isDue = state.clock.timers[0]?.dueMs === nowMs;
  return isDue ? model.fireNextTimer(state) : { ...state, clock: { ...state.clock, nowMs } };
}

function keyOf({ snapshot, clock }: ModelState): string {
  const remaining = clock.timers.map(({ dueMs }) => dueMs - clock.nowMs);
  return `${stateText(snapshot)} ${historyText(snapshot)} ${remaining.join()}`;
}
