/** The structure of a chart, as the lint rules need it. Any guard may be true or false. */
import { parseBuiltInEvent } from '../../machines/xstate/xstateInternals.js';
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';

export class ChartGraph {
  readonly states: readonly ChartState[];
  /** For each state and for its id, the state and its ancestors, innermost first. */
  readonly #lineages = new Map<ChartState | string, readonly ChartState[]>();

  constructor(chart: Chart) {
    this.states = statesOf(chart);
    const add = (state: ChartState, ancestors: readonly ChartState[]): void => {
      const lineage = [state, ...ancestors];
      this.#lineages.set(state, lineage).set(state.id, lineage);
      for (const child of state.states) add(child, lineage);
    };
    add(chart, []);
  }

  lineageOf(state: ChartState | string): readonly ChartState[] {
    return this.#lineages.get(state)!;
  }

  /** Whether the structure lets two states be active at the same time. */
  coincides(a: ChartState, b: ChartState): boolean {
    return (
      this.lineageOf(a).includes(b) ||
      this.lineageOf(b).includes(a) ||
      this.regionBeside(a, b) !== undefined
    );
  }

  endsMachine(state: ChartState): boolean {
    const [root] = this.states;
    return state.type === 'final' && root!.type === 'compound' && root!.states.includes(state);
  }

  /** Returns the region around `state` that runs in parallel with `other`, if there is one. */
  regionBeside(state: ChartState, other: ChartState): ChartState | undefined {
    const [own, others] = [this.lineageOf(state), this.lineageOf(other)];
    const common = own.findIndex((ancestor) => others.includes(ancestor));
    return own[common]!.type === 'parallel' && own[common] !== other ? own[common - 1] : undefined;
  }

  /** Whether a transition has a target that is neither `state` nor inside it. */
  leadsOutOf(state: ChartState, { targets }: ChartTransition): boolean {
    return targets.some((id) => !this.lineageOf(id).includes(state));
  }

  /** Whether `always` leaves a state in every case, before it can get an event. */
  isTransient(state: ChartState): boolean {
    const eventless = state.transitions.filter(({ trigger }) => trigger === 'always');
    return (
      state.type === 'atomic' &&
      eventless.some(({ guard }) => guard === undefined) &&
      eventless.every((transition) => this.leadsOutOf(state, transition))
    );
  }

  /** Whether the machine can end if it reaches these states. */
  canEnd(reached: ReadonlySet<ChartState> = this.reachable()): boolean {
    return canFinish(this.states[0]!, reached);
  }

  /**
   * Returns the states that may become active through the transitions that `canFire` accepts, if
   * the machine starts in `start`.
   */
  reachable(
    canFire: (transition: ChartTransition) => boolean = () => true,
    start: ChartState = this.states[0]!,
  ): ReadonlySet<ChartState> {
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
          (region) => path.has(region) && this.lineageOf(source).includes(region),
        );
        for (const region of isLocal ? [] : regionsOf(state)) if (!path.has(region)) enter(region);
      }
      for (const id of targets) enter(this.lineageOf(id)[0]!);
    };
    if (start === this.states[0]) enter(start);
    else follow(this.states[0]!, [start.id]);
    for (let size = 0; size < reached.size + entered.size;) {
      size = reached.size + entered.size;
      for (const state of reached) {
        for (const transition of state.transitions.filter(canFire))
          if (!isOnDone(transition) || canFinish(state, reached)) follow(state, transition.targets);
        // Shallow history restores a sibling, which then starts in its initial state.
        const siblings = state.history === 'shallow' ? this.lineageOf(state)[1]?.states : [];
        for (const sibling of siblings ?? []) if (reached.has(sibling)) enter(sibling);
      }
    }
    return reached;
  }
}

/** Whether a transition waits for the final state of its own state. */
export function isOnDone({ trigger, event, type }: ChartTransition): boolean {
  return trigger === 'done' && event === 'done' && !parseBuiltInEvent(type)?.isOfActor;
}

/** Whether an event descriptor, which may end with a wildcard, matches an event type. */
export function matchesEvent(descriptor: string, type: string): boolean {
  return descriptor.endsWith('*')
    ? `${type}.`.startsWith(descriptor.slice(0, -1))
    : type === descriptor;
}

function canFinish(state: ChartState, reached: ReadonlySet<ChartState>): boolean {
  return state.type === 'parallel'
    ? regionsOf(state).every((region) => region.type === 'final' || canFinish(region, reached))
    : state.states.some((child) => child.type === 'final' && reached.has(child));
}

function regionsOf({ type, states }: ChartState): readonly ChartState[] {
  return type === 'parallel' ? states.filter((child) => child.type !== 'history') : [];
}
