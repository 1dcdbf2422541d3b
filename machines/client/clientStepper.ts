/** Runs the client statechart synchronously, and returns the effects of each event. */
import type { SnapshotFrom } from 'xstate';
import { createRuleStepper } from '../xstate/ruleStepper.js';
import { clientMachine } from './client.js';
import type { ClientContext, ClientEffect, ClientEvent, ClientSettings } from './clientContext.js';

export type ClientState = keyof typeof clientMachine.states;

export interface ClientStepper {
  readonly state: ClientState;
  readonly context: ClientContext;
  /** Processes one event and returns the effects to perform, in order. */
  step(event: ClientEvent): readonly ClientEffect[];
}

/** Starts a client. Tests may pass an instrumented or mutated `machine`. */
export function createClientStepper(
  settings: Partial<ClientSettings> = {},
  machine: typeof clientMachine = clientMachine,
): ClientStepper {
  const { stepper } = createRuleStepper<SnapshotFrom<typeof clientMachine>, ClientEffect>(
    machine,
    settings,
    (context, patch) => Object.assign({}, context, patch),
  );
  return {
    get state() {
      return stepper.snapshot.value as ClientState;
    },
    get context() {
      return stepper.snapshot.context;
    },
    step: (event) => stepper.step(event),
  };
}
