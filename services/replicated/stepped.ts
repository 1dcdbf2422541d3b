/** The result of a step: the new state, and the effects as data. */
import type { EventObject } from 'xstate';
import type { Activity } from './instance.js';
import type { Packed } from './packing/pack.js';
import type { PackedState } from './packing/packedState.js';

/** A request from a step to arm or cancel a timer. */
export type TimerCommand =
  | {
      readonly type: 'arm';
      /** Undefined if the timer cannot be cancelled. */
      readonly id: string | undefined;
      readonly delayMs: number;
      readonly event: Packed;
    }
  | { readonly type: 'cancel'; readonly id: string };

export interface StepResult {
  readonly state: PackedState;
  readonly emitted: readonly EventObject[];
  /** The timer commands, in execution order. */
  readonly timers: readonly TimerCommand[];
  /** The ids of all activities that the active states invoke. */
  readonly invocations: readonly string[];
  /** The subset of those activities that this step started. */
  readonly started: readonly StartedActivity[];
}

export type StartedActivity = Omit<Activity, 'number' | 'claim'>;
