/**
 * The parts of a step that have changed between versions of the semantics, and their current form.
 * `legacy/legacySteps.ts` has the earlier forms.
 */

import { packErrorData, withErrorData } from '../../model/packing/errorData.js';
import { copyPacked, unpack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { type PackedState, unpackError } from '../../model/packing/packedState.js';
import { UnhandledActivityError } from '../../model/rejection.js';
import {
  type Activity,
  markedLengthMin,
  payloadDigestOf,
  type Timer,
  withLargeMark,
} from '../../model/state/instance.js';
import { rankAt } from '../../model/state/invocationKey.js';
import type { Delivery } from '../../model/stepResult.js';
import { enterSandbox } from '../../sandbox/sandbox.js';
import { migrateState } from '../machineVersions.js';
import type { HostedMachine } from './hostedMachine.js';

export type MachineRunner = Pick<HostedMachine, 'begin' | 'deliver'>;

type ActivityIdentity = Pick<Activity, 'number' | 'uid' | 'rank'>;

export interface StepSemantics {
  readonly runnerOf: (machine: HostedMachine) => MachineRunner;
  /** The sandbox of the delays and invocations that an upgrade computes. */
  readonly enterSandbox: typeof enterSandbox;
  /** Migrates a state for a read or an upgrade, and for a step. */
  readonly migrate: typeof migrateState;
  readonly migrateForStep: typeof migrateState;
  /** Whether a state keeps the record of `finishedWork.ts`. */
  readonly recordsWork: boolean;
  /** Whether the keys of activities and links come from the counts of `invocationKey.ts`. */
  readonly countsInvocations: boolean;
  /**
   * Whether a state keeps its values as XState does: shared objects, changes in place, the classes
   * of errors, and the outcomes of the activities to which it refers.
   */
  readonly keepsValues: boolean;
  /** Whether a deploy runs the entry actions of the states that it makes active. */
  readonly entersStates: boolean;
  /** Whether a deploy refuses new fields that an instance lacks, and timers that may shift. */
  readonly refusesGuesses: boolean;
  /** Whether a step may parse only a part of its state (`lazySteps.ts`). */
  readonly mayBeLazy: boolean;
  /** An action may mutate its event, and a step that is interrupted or discarded runs again. */
  readonly copy: (delivery: Delivery) => Delivery;
  /** Throws if the state that an event has led to must not be stored. */
  readonly assertStorable: (state: PackedState) => void;
  /** Converts a state's JSON to its stored text. */
  readonly mark: (json: string) => string;
  readonly digestOf: (payload: Parameters<typeof payloadDigestOf>[0]) => object | undefined;
  /** Returns the fields that identify a new activity, besides those that its step has set. */
  readonly identify: (address: string, number: number, logTimeMs: number) => ActivityIdentity;
  readonly addTimer: (timers: readonly Timer[], timer: Timer) => readonly Timer[];
}

export const currentSteps: StepSemantics = {
  runnerOf: (machine) => machine,
  enterSandbox,
  migrate: migrateState,
  migrateForStep: migrateState,
  recordsWork: true,
  countsInvocations: true,
  keepsValues: true,
  entersStates: true,
  refusesGuesses: true,
  mayBeLazy: true,
  copy: copyPacked,
  assertStorable(state) {
    if (state.status !== 'error') return;
    const cause = unpackError(state.error);
    // `unpackError` drops the data of a plain object.
    withErrorData(cause, packErrorData(unpack(state.error, 'error', withErrors)).dataJson);
    Reflect.deleteProperty(cause, '$classes');
    throw new UnhandledActivityError(cause.message, { cause });
  },
  mark: (json) => withLargeMark(json, markedLengthMin),
  digestOf: payloadDigestOf,
  identify: (_, number, atMs) => ({ number, rank: rankAt(atMs, number) }),
  addTimer: (timers, timer) => timers.concat(timer),
};
