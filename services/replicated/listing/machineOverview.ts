/** What monitoring learns about replicated machines. */

export interface OutlineState {
  /** The dotted path, such as `paying.card`. */
  readonly path: string;
  readonly states: readonly OutlineState[];
}

export interface OutlineTransition {
  /** The paths of source and target. The root's path is empty. */
  readonly from: string;
  readonly to: string;
  readonly event: string;
}

/** The states and transitions of a machine, without guards and actions. */
export interface ChartOutline {
  readonly states: readonly OutlineState[];
  readonly transitions: readonly OutlineTransition[];
}

/** Contains no key and no context. */
export interface MachineOverview {
  readonly name: string;
  readonly chart: ChartOutline;
  readonly total: number;
  /** The number of instances by the dotted path of their state. */
  readonly byState: Readonly<Record<string, number>>;
  readonly byStatus: Readonly<Record<'active' | 'done' | 'error', number>>;
  /** Whether some instances were not counted. That happens during an upgrade or a large move. */
  readonly isPartial: boolean;
}

/** Implemented by the state machine of `replicate`. */
export interface HasMachineOverviews {
  machineOverviews(): readonly MachineOverview[];
}
