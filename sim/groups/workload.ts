/** The interface through which a multi-group run gets custom clients and processes. */
import type { Operation } from '../run.js';
import type { SharedProcess } from '../sharedProcess.js';
import type { Simulation } from '../simulation.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Tracer } from '../tracer.js';
import type { SiteProcess } from './groupPlacement.js';
import type { GroupsLaw } from './groupsLaw.js';
import type { GroupLoadItem } from './groupsSchedule.js';

/** The clients of one run. */
export interface Workload<C = any> {
  readonly history: readonly Operation[];
  /** The invariants that need the state of this workload. They are checked first. */
  readonly laws: readonly GroupsLaw[];
  request(item: GroupLoadItem<C>): void;
  /** Called when the schedule's idle period of `ms` has passed, before its requests. */
  onIdle?(ms: number): void;
  /** Starts the program of a process, which creates the servers. Used instead of `stateMachine`. */
  launch?(process: SiteProcess): void;
  /** Calls `run`, which advances the simulation, with the global settings that the run needs. */
  within?(run: () => void): void;
}

/** What a run provides to its workload. The groups and processes exist once the run has started. */
export interface WorkloadContext {
  readonly clock: VirtualClock;
  readonly tracer: Tracer;
  readonly groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly processes: () => readonly SharedProcess[];
  /** Registers a launched server's state machine, so that the invariants can inspect it. */
  readonly onStateMachine: (group: string, server: string, machine: object) => void;
}
