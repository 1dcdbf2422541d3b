/** What a user writes to describe a protocol: its nodes, its links and its properties. */
import type { AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import type { LinkContext } from '../../actors/observing/linkOperators.js';
import type { Observable } from '../../actors/observing/rxjsImports.js';

/** The `input` of a node's machine, at its first start and after each crash. */
export interface NodeInput<Saved = any> {
  readonly id: string;
  /** The ids of all nodes, including this one. */
  readonly nodes: readonly string[];
  /** What `persist` returned after the node's last step. Undefined at the first start. */
  readonly saved: Saved | undefined;
}

/** The event that a node emits to send a message. The receiver gets `{ ...message, from }`. */
export interface SendEvent {
  readonly type: 'send';
  readonly to: string | readonly string[];
  /** An event that JSON can represent. */
  readonly message: AnyEventObject;
}

export interface NodeDefinition {
  /** The statechart that the node runs. */
  readonly machine: AnyStateMachine;
  /**
   * Returns the part of the state that survives a crash, as a value that JSON can represent. It is
   * stored after each step, before the step's messages leave. Default: nothing survives.
   */
  persist?(this: void, snapshot: AnyMachineSnapshot): unknown;
}

/** A node, as a property sees it. */
export interface NodeView {
  readonly id: string;
  readonly isUp: boolean;
  /** The current snapshot. For a node that is down, the last one before its crash. */
  readonly snapshot: AnyMachineSnapshot;
}

/** A condition on all nodes at one moment. It holds only if it returns `true`. */
export type ProtocolProperty = (nodes: readonly NodeView[]) => boolean;

/** A message on a link between two nodes. */
export interface ProtocolRpc {
  readonly type: string;
  readonly from: string;
  readonly to: string;
  /** When the message was sent, in virtual ms. */
  readonly atMs: number;
  readonly message: any;
}

export interface Protocol {
  /** The nodes by id. A schedule refers to them by their position, from 0. */
  readonly nodes: Readonly<Record<string, NodeDefinition>>;
  /** Safety properties by name. Each must hold after every step. */
  readonly invariants?: Readonly<Record<string, ProtocolProperty>>;
  /** Liveness properties by name. Each must hold at some moment after the last fault has healed. */
  readonly eventually?: Readonly<Record<string, ProtocolProperty>>;
  /** Situations by name. Each must occur in some run, or the search has proved too little. */
  readonly sometimes?: Readonly<Record<string, ProtocolProperty>>;
  /** An RxJS operator on each link, in addition to the faults of the schedule. */
  readonly link?: (rpcs$: Observable<ProtocolRpc>, context: LinkContext) => Observable<ProtocolRpc>;
}

/** The kinds of faults that need nothing of Raft. */
export const protocolFaultKinds = [
  'loss',
  'duplication',
  'replay',
  'delay',
  'partition',
  'isolate',
  'crash',
  'drift',
  'pause',
] as const;

export type ProtocolFaultKind = (typeof protocolFaultKinds)[number];

/** Throws a TypeError if one of the kinds cannot be injected into a protocol. */
export function assertProtocolFaults(kinds: readonly string[]): void {
  const known: readonly string[] = protocolFaultKinds;
  const unknown = kinds.find((kind) => !known.includes(kind));
  if (unknown === undefined) return;
  throw new TypeError(`a protocol has no fault "${unknown}"; the kinds are ${known.join(', ')}`);
}
