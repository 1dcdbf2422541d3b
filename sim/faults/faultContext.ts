/** The interface that each fault kind implements, and the context in which a fault starts. */

import type { Heal } from '../heal.js';
import type { Host } from '../host.js';
import type { ActiveFaults } from '../network/activeFaults.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { Fault, FaultKind } from './fault.js';

export type FaultOf<K extends FaultKind> = Extract<Fault, { kind: K }>;

export interface FaultContext<F extends Fault = Fault> {
  readonly fault: F;
  /** The fault's duration, in virtual ms. Infinite if the fault lasts until the caller ends it. */
  readonly dur: number;
  /** The fault's sequence number within the simulation. It seeds the fault's random choices. */
  readonly number: number;
  /** The target host; undefined if the fault has none. */
  readonly host: Host<any, any> | undefined;
  readonly hosts: readonly Host<any, any>[];
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  /** Retries a membership change until the fault heals. Calls `onAccepted` once it is accepted. */
  readonly requestMembers: (
    change: Extract<Fault, { kind: 'change' }>,
    onAccepted: () => void,
  ) => Heal;
  /** A fault must call this function when it affects a server's behaviour. */
  readonly mattered: () => void;
}

export type ExpectedResult =
  /** No invariant is violated, and a majority keeps working. */
  | 'masked'
  /** The server detects the fault, and stops or refuses to start. */
  | 'detected'
  /** The fault is outside Raft's fault model, so invariants may be violated. */
  | 'outside';

/** The implementation and description of a fault kind. */
export interface FaultRules<F extends Fault = Fault> {
  /** The ids of the entries in `catalogue.fixture.ts` that this fault kind implements. */
  readonly ids: readonly string[];
  readonly expected: ExpectedResult;
  /** Returns the hosts that would lose durable state. A majority must stay intact. */
  destroysStateOf?(
    context: Pick<FaultContext<F>, 'fault' | 'host' | 'hosts'>,
  ): readonly Host<any, any>[];
  begin(context: FaultContext<F>): Heal;
}

/** Maps each fault kind to its implementation. */
export type FaultTable = { readonly [K in FaultKind]: FaultRules<FaultOf<K>> };
