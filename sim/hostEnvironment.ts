/** The environment that all hosts (simulated machines) of a run share. */

import type { Codec, MakeStateMachine } from '../actors/applying/stateMachine.js';
import type { ServerStep } from '../actors/serverActor.js';
import type { server as serverMachine } from '../machines/server.js';
import type { ServerId } from '../machines/state/entry.js';
import type { AbstractLog } from './abstractLog/abstractLog.js';
import type { Deed } from './faults/trigger.js';
import type { Network } from './network/network.js';
import type { Observer } from './observer.js';
import type { Operation, Refusal } from './run.js';
import type { Schedule } from './schedule.js';
import type { SharedProcess } from './sharedProcess.js';
import type { VirtualClock } from './time/virtualClock.js';
import type { Timeline } from './timeline.js';

export interface HostEnvironment<C, R> {
  readonly clock: VirtualClock;
  readonly seed: number;
  readonly schedule: Schedule<C>;
  readonly network: Network;
  /** Set if the servers run above an abstract log, without Raft and without files. */
  readonly abstractLog: AbstractLog | undefined;
  readonly observer: Observer;
  /** @internal */
  readonly timeline: Timeline;
  readonly clusterId: string;
  /** The shared process of each server, by server number. Undefined if each server has its own. */
  readonly processes: readonly SharedProcess[] | undefined;
  readonly addresses: Readonly<Record<ServerId, string>>;
  readonly stateMachine: MakeStateMachine<C, R, any, any>;
  readonly codec: Codec;
  readonly machine: typeof serverMachine | undefined;
  readonly protocolTrace?: ((line: string) => void) | undefined;
  /** Returns the feature level that each running server announces. */
  readonly announcedLevels: () => ReadonlyMap<ServerId, number>;
  /** Called after each step of a server. */
  readonly onStep: (server: number, step: ServerStep) => void;
  /** Reports a fault trigger that cannot be detected from a server step. */
  readonly onTrigger: (server: number, trigger: Deed) => void;
  /** Reports the operations that were pending in a process that died. */
  readonly onOperationsLost: (operations: readonly Operation<C, R>[]) => void;
  /** Reports that a process correctly refused to start. */
  readonly onStartRefused: (refusal: Refusal) => void;
}
