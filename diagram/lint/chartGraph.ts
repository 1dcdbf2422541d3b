/** The structure of a chart, as the lint rules need it. Any guard may be true or false. */
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';

export class ChartGraph {
  readonly states: readonly ChartState[];
  /** For each state id, the state and its ancestors, innermost first. */
  readonly #lineages = new Map<string, readonly ChartState[]>();

  constructor(chart: Chart) {
    this.states = statesOf(chart);
    this.#lineages.set(chart.id, [chart]);
    for (const state of this.states)
      for (const child of state.states)
        this.#lineages.set(child.id, [child, ...this.lineageOf(state.id)]);
  }

  lineageOf(id: string): readonly ChartState[] {
    return this.#lineages.get(id)!;
  }

  /** Returns the region around `state` that runs in parallel with `other`, if there is one. */
  regionBeside(state: ChartState, other: ChartState): ChartState | undefined {
    const [own, others] = [this.lineageOf(state.id), this.lineageOf(other.id)];
    const common = own.findIndex((ancestor) => others.includes(ancestor));
    return own[common]!.type === 'parallel' && own[common] !== other ? own[common - 1] : undefined;
  }

  /** Whether a transition has a target that is neither `state` nor inside it. */
  leadsOutOf(state: ChartState, { targets }: ChartTransition): boolean {
    return targets.some((id) => !this.lineageOf(id).includes(state));
  }

  /** Returns the states that may become active through the transitions that `canFire` accepts. */
  reachable(canFire: (transition: ChartTransition) => boolean): ReadonlySet<ChartState> {
    const reached = new Set<ChartState>();
    const entered = new Set<ChartState>();
    const enter = (state: ChartState): void => {
      if (entered.has(state)) return;
      entered.add(state);
      reached.add(state);
      for (const region of regionsOf(state)) enter(region);
      follow(state, state.initial?.targets ?? []);
    };
    const follow = (source: ChartState, targets: readonly string[]): void => {
      const path = new Set(targets.flatMap((id) => this.lineageOf(id)));
      for (const state of path) {
        reached.add(state);
        // A transition within one region leaves the other regions alone.
        const isLocal = regionsOf(state).some(
          (region) => path.has(region) && this.lineageOf(source.id).includes(region),
        );
        for (const region of isLocal ? [] : regionsOf(state)) if (!path.has(region)) enter(region);
      }
      for (const id of targets) enter(this.lineageOf(id)[0]!);
    };
    const canFinish = (state: ChartState): boolean =>
      state.type === 'parallel'
        ? regionsOf(state).every((region) => region.type === 'final' || canFinish(region))
        : state.states.some((child) => child.type === 'final' && reached.has(child));
    enter(this.states[0]!);
    for (let size = 0; size < reached.size + entered.size; ) {
      size = reached.size + entered.size;
      for (const state of reached) {
        for (const transition of state.transitions.filter(canFire))
          if (!isOnDone(transition) || canFinish(state)) follow(state, transition.targets);
        // Shallow history restores a sibling, which then starts in its initial state.
        const siblings = state.history === 'shallow' ? this.lineageOf(state.id)[1]?.states : [];
        for (const sibling of siblings ?? []) if (reached.has(sibling)) enter(sibling);
      }
    }
    return reached;
  }
}

/** Whether a transition waits for the final state of its own state. */
export function isOnDone({ trigger, event }: ChartTransition): boolean {
  return trigger === 'done' && event === 'done';
}

function regionsOf({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel' ? states.filter((child) => child.type !== 'history') : [];
}
