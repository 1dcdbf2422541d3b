/**
 * The boundary between the machines' code and the deterministic bookkeeping around it. During a log
 * entry, all of the machines' code runs inside the `compute` function of a `StepRunner`.
 */

import { CannotApply } from '../../../actors/applying/stateMachine.js';
import type { RejectionReason } from '../../../actors/raftError.js';
import type { Packed } from '../model/packing/pack.js';
import { Rejection } from '../model/rejection.js';
import type { Delivery, DraftBase } from '../model/stepResult.js';

export interface Step {
  readonly address: string;
  /** Names the step in the error if it times out. */
  readonly event: Packed;
  /** Identifies the step, together with `address`. */
  readonly seed: number;
  /** The instance before the step, if the step returns a draft. Any other step returns JSON. */
  readonly base: DraftBase | undefined;
  /** The highest timer or activity number before the step. */
  readonly lastNumber: number;
  /** Whether the step belongs to the sweep of an upgrade, so that no event or timer awaits it. */
  readonly isSweep?: boolean;
}

/** A step that delivers an event, or without one creates an instance. */
export interface MachineStep extends Step {
  readonly base: DraftBase;
  readonly delivery: Delivery | undefined;
  /** The input of a new instance. Default: what the option `input` gives. */
  readonly input: { readonly value: unknown; readonly from: number } | undefined;
  /** Set if an event or a message creates the instance, which its machine may forbid. */
  readonly isImplicit?: boolean;
  /** If a parent creates the instance: the id of their link. */
  readonly origin?: string | undefined;
}

export type BackgroundWork = 'timers' | 'messages';

export interface StepRunner {
  /** Returns or throws the result of a step: that of `compute`, or the one that the log records. */
  runStep<S extends Step>(step: S, compute: (step: S) => unknown): unknown;
  /** Whether the leader leaves the rest of this work to later entries. Default: false. */
  isTurnOver?(work: BackgroundWork): boolean;
  /** Whether the running step should begin no optional work. Default: false. */
  isStepLong?(): boolean;
}

/** Runs the machines on every server, for a call that has no seal. */
export const directRunner: StepRunner = { runStep: (step, compute) => compute(step) };

/** The event of the steps that check an instance against new machines, or adapt it to them. */
export const upgradeEvent = { type: 'xstate.replicated.upgrade' };

/** The event of the steps in which the leader decides whether an inbox takes a message. */
export const inboxEvent = { type: 'xstate.replicated.inbox' };

/** At feature level 9, the leader decides in these steps whether a rejected message is kept. */
export const keepEvents = {
  failed: { type: 'xstate.replicated.keep' },
  threw: { type: 'xstate.replicated.deadLetter' },
} as const;

/** Thrown for a step that cannot be stored until a temporary shortage ends. It has no effect. */
export class Backpressure extends Rejection {
  constructor(message: string, reason: RejectionReason = 'overloaded') {
    super(reason, message);
  }
}

/** Thrown if an instance's root actor is in a state that the new version of the machine lacks. */
export class MissingState extends Error {}

/** Thrown in place of a step that has timed out on the leader. */
export class StepTimeout extends Rejection {
  constructor(message: string) {
    super('timedOut', message);
  }
}

export function timeoutOf({ address, event }: Step, timeoutMs: number, place = ''): StepTimeout {
  const type = (event as { readonly type: string }).type.slice(0, 200);
  const remedy = 'look for an endless loop, or raise stepTimeoutMs';
  return new StepTimeout(
    `${address} timed out after ${timeoutMs} ms on the event ${type}${place}; ${remedy}`,
  );
}

/** Ends a speculation between two steps. No step treats it as an error of its machine. */
export const endOfSpeculation = new CannotApply('RAFT_STOPPED', 'the speculation has ended');
