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

export interface ChartOutline {
  readonly states: readonly OutlineState[];
  readonly transitions: readonly OutlineTransition[];
}
