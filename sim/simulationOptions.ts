/** The options of a simulation, and the internals that it exposes to extensions. */
import type { Codec, MakeStateMachine } from '../actors/applying/stateMachine.js';
import type { clientMachine } from '../machines/client/client.js';
import type { ServerId } from '../machines/entry.js';
import type { server as serverMachine } from '../machines/server.js';
import type { Host } from './host.js';
import type { Law } from './law.js';
import type { ActiveFaults } from './network/activeFaults.js';
import type { Network } from './network/network.js';
import type { Observer } from './observer.js';
import type { Schedule } from './schedule.js';
import type { SharedProcess } from './sharedProcess.js';
import type { VirtualClock } from './time/virtualClock.js';
import type { TraceEvent } from './trace.js';
import type { Tracer } from './tracer.js';

export interface SimulationOptions<C, R> {
  readonly schedule: Schedule<C>;
  /** The random seed. Default 0. */
  readonly seed?: number | undefined;
  readonly stateMachine: MakeStateMachine<C, R, any, any>;
  /** Serializes commands, queries and results. Default: JSON. */
  readonly codec?: Codec | undefined;
  readonly laws?: readonly Law[] | undefined;
  /** Replaces the server statechart, for mutation testing. */
  readonly machine?: typeof serverMachine | undefined;
  /** Replaces the statechart of session clients. */
  readonly clientMachine?: typeof clientMachine | undefined;
  /** Called with every trace event. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
  /** Whether traced steps include the result of each guard. Default false. */
  readonly guards?: boolean | undefined;
}

/** The resources that a simulated Raft group shares with the other groups in the same run. */
export interface SharedEnvironment {
  readonly tracer: Tracer;
  /** Set if the group's servers run in processes that may host other groups too. */
  readonly site?:
    | {
        readonly clusterId: string;
        readonly addresses: Readonly<Record<ServerId, string>>;
        /** The process of each server, by number. */
        readonly processes: readonly SharedProcess[];
        /** The faults of the network between these processes. */
        readonly activeFaults: ActiveFaults;
      }
    | undefined;
}

/** An action that a caller performed on a simulation, and when, so that forks can replay it. */
export interface Intervention<S> {
  readonly steps: number;
  readonly nowMs: number;
  readonly apply: (simulation: S) => void;
}

export interface SimulationInternals {
  readonly clock: VirtualClock;
  readonly weather: ActiveFaults;
  readonly network: Network;
  readonly observer: Observer;
  readonly hosts: readonly Pick<
    Host<unknown, unknown>,
    'time' | 'electionJitterMs' | 'isRetired' | 'retire' | 'recoverAlone'
  >[];
}
