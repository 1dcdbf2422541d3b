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

/** The effects of each client's latest step. */
const effectsByActor = new WeakMap<object, ClientEffect[]>();
const collectingMachines = new WeakMap<object, typeof clientMachine>();

function perform({ self }: { self: object }, params: { effects: readonly ClientEffect[] }): void {
  pushAll(effectsByActor.get(self) ?? [], params.effects);
}

/** Clients share the result, because `provide` builds every state node again. */
function collectingMachineOf(machine: typeof clientMachine): typeof clientMachine {
  const collecting = collectingMachines.get(machine) ?? machine.provide({ actions: { perform } });
  collectingMachines.set(machine, collecting);
  return collecting;
}

/** Starts a client. Tests may pass an instrumented or mutated `machine`. */
export function createClientStepper(
  settings: Partial<ClientSettings> = {},
  machine: typeof clientMachine = clientMachine,
): ClientStepper {
  const actor = createActor(collectingMachineOf(machine), { input: settings }).start();
  return {
    get state() {
      return actor.getSnapshot().value as ClientState;
    },
    get context() {
      return actor.getSnapshot().context;
    },
    step(event) {
      const effects: ClientEffect[] = [];
      effectsByActor.set(actor, effects);
      actor.send(event);
      const snapshot = actor.getSnapshot();
      if (snapshot.status === 'error') throw snapshot.error;
      return effects;
    },
  };
}
