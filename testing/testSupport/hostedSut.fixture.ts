/**
 * A system under test that runs a machine as servers host it: its state is deserialized before each
 * step and serialized afterwards.
 */
import { expect } from 'vitest';
import type { AnyMachineSnapshot, AnyStateMachine, EventObject, SnapshotFrom } from 'xstate';
import {
  packSnapshot,
  resolveSnapshot,
} from '../../services/replicated/model/packing/packedState.js';
import { HostedMachine } from '../../services/replicated/step/evaluation/hostedMachine.js';
import type { Sut } from '../charts/systemUnderTest.js';

/** The log time of every step. The model must see the same time. */
export const logTimeMs = 1_600_000_000_000;
const stepContext = { at: logTimeMs, seed: 0 };

export function hostedSut<M extends AnyStateMachine>(machine: M, from?: SnapshotFrom<M>): Sut<M> {
  const host = new HostedMachine({ name: machine.id, machine, input: () => ({}), traps: true });
  let state = from === undefined ? host.begin('key', stepContext).state : packSnapshot(from);
  return {
    send: (event) => {
      state = host.step(state, event as EventObject, stepContext)?.state ?? state;
    },
    check: (expected) => {
      const { value, context } = resolveSnapshot(machine, state);
      const wanted = expected as AnyMachineSnapshot;
      expect({ value, context }).toEqual({ value: wanted.value, context: wanted.context });
    },
  };
}
