/** The states and transitions of a machine, as far as a page needs them to draw its chart. */

export interface OutlineState {
  /** The state's path, with dots between the levels, such as `paying.card`. */
  readonly path: string;
  readonly states: readonly OutlineState[];
}

export interface OutlineTransition {
  /** The dotted paths of the source and target states. The root state's path is empty. */
  readonly from: string;
  readonly to: string;
  readonly event: string;
  /** For `after`: the delay in ms, or its name. */
  readonly delay?: number | string;
  /** The name of the guard. It is empty for a guard without a name. */
  readonly guard?: string;
}

/** What is needed to tell whether a step took a transition. It may have any number of targets. */
interface TransitionRule {
  readonly from: string;
  /** The event's type, which may have a wildcard. It is empty for an eventless transition. */
  readonly type: string;
  /** For each target, its index in the outline's `transitions`. */
  readonly arrows: readonly number[];
  /** The transition's domain: it exits and enters only states below this one. */
  readonly domain: string;
  readonly isGuarded: boolean;
  readonly restoresHistory: boolean;
  /** Whether it can run within the step of another event, as `always` and raised events do. */
  readonly canFollow: boolean;
}

export interface ChartOutline {
  readonly states: readonly OutlineState[];
  readonly transitions: readonly OutlineTransition[];
  /** The paths of the initial states. Absent from servers before 0.6.0, like `rules`. */
  readonly initial?: readonly string[];
  /** Every transition. Those of one state and event are in the order in which they are tried. */
  readonly rules?: readonly TransitionRule[];
}
