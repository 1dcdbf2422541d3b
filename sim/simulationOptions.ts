/** What a simulation is made of, and what those get who add something of their own to one. */
import type { Codec, MakeStateMachine } from '../actors/applying/stateMachine.js';
import type { clientMachine } from '../machines/client/client.js';
import type { server as serverMachine } from '../machines/server.js';
import type { Law } from './law.js';
import type { Weather } from './network/activeFaults.js';
import type { Network } from './network/network.js';
import type { Observer } from './observer.js';
import type { Schedule } from './schedule.js';
import type { VirtualClock } from './time/virtualClock.js';
import type { TraceEvent } from './trace.js';

export interface SimulationOptions<C, R> {
  readonly schedule: Schedule<C>;
  /** 0 */
  readonly seed?: number | undefined;
  readonly stateMachine: MakeStateMachine<C, R, any, any>;
  /** How its commands, queries and answers cross between servers (JSON). */
  readonly codec?: Codec | undefined;
  readonly laws?: readonly Law[] | undefined;
  /** Another machine in place of the server's: a mutant. */
  readonly machine?: typeof serverMachine | undefined;
  /** Another machine in place of that of clients with a session. */
  readonly clientMachine?: typeof clientMachine | undefined;
  /** Called with every event, for a trace. */
  readonly onEvent?: ((event: TraceEvent) => void) | undefined;
  /** Whether traced steps tell what each guard said (false). */
  readonly guards?: boolean | undefined;
}

/** Something that was done to a run from outside: after so many steps, at this instant. */
export interface Intervention<S> {
  readonly steps: number;
  readonly nowMs: number;
  readonly apply: (simulation: S) => void;
}

/** What a run consists of besides its servers. */
export interface Surroundings {
  readonly clock: VirtualClock;
  readonly weather: Weather;
  readonly network: Network;
  readonly observer: Observer;
}
