/** Runs the client statechart synchronously, and returns the effects of each event. */
import { createActor } from 'xstate';
import { pushAll } from '../arrays.js';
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
  let effects: ClientEffect[] = [];
  const perform = (_: unknown, params: { effects: readonly ClientEffect[] }) => {
    pushAll(effects, params.effects);
  };
  const actor = createActor(machine.provide({ actions: { perform } }), { input: settings }).start();
  return {
    get state() {
      return actor.getSnapshot().value as ClientState;
    },
    get context() {
      return actor.getSnapshot().context;
    },
    step(event) {
      effects = [];
      actor.send(event);
      const snapshot = actor.getSnapshot();
      if (snapshot.status === 'error') throw snapshot.error;
      return effects;
    },
  };
}
