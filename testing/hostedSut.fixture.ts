/**
 * A system under test that runs a machine as servers host it: its state is deserialized before each
 * step and serialized afterwards.
 */
import { expect } from 'vitest';
import type { AnyMachineSnapshot, AnyStateMachine, EventObject, SnapshotFrom } from 'xstate';
import { HostedMachine } from '../services/replicated/hostedMachine.js';
import { packSnapshot, resolvedSnapshot } from '../services/replicated/packing/packedState.js';
import type { Sut } from './sut.js';

/** The log time of every step. The model must see the same time. */
export const at = 1_600_000_000_000;
const occasion = { at, seed: 0 };

export function hostedSut<M extends AnyStateMachine>(machine: M, from?: SnapshotFrom<M>): Sut<M> {
  const host = new HostedMachine({ name: machine.id, machine, input: () => ({}), traps: true });
  let state = from === undefined ? host.begin('key', occasion).state : packSnapshot(from);
  return {
    send: (event) => {
      state = host.step(state, event as EventObject, occasion)?.state ?? state;
    },
    check: (expected) => {
      const { value, context } = resolvedSnapshot(machine, state);
      const due = expected as AnyMachineSnapshot;
      expect({ value, context }).toEqual({ value: due.value, context: due.context });
    },
  };
}
