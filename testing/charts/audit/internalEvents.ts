/** Finds the events that a chart raises, or that it gets from itself or a child. */

import type { AnyActorRef, AnyStateMachine } from 'xstate';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import {
  actionsOf,
  type BoundAction,
  type BuiltInActionParams,
  type BuiltInFunction,
  builtInActionTypes,
  hostedActor,
  implementationsOf,
  isIdleParent,
} from '../../../machines/xstate/xstateInternals.js';

const { raise, sendTo } = builtInActionTypes;

export class InternalEvents {
  readonly types = new Set<string>();
  readonly #seenMachines = new Set<AnyStateMachine>();

  constructor(machine: AnyStateMachine) {
    this.#addDeclaredEvents(machine, ({ type }) => type === raise);
  }

  onAction({ type, info, params }: BoundAction): void {
    if (type !== raise && type !== sendTo) return;
    const { self } = info as { readonly self: AnyActorRef };
    const { to = self, event } = params as BuiltInActionParams;
    if (isIdleParent(hostedActor.parentOf(Object(to)))) this.types.add(event?.type);
  }

  onChild(machine: AnyStateMachine): void {
    this.#addDeclaredEvents(machine, ({ to }) => to === '#_parent');
  }

  /** Adds the constant events of a machine's actions, which the search may never reach. */
  #addDeclaredEvents(machine: AnyStateMachine, counts: (action: BuiltInFunction) => boolean): void {
    if (this.#seenMachines.has(machine)) return;
    this.#seenMachines.add(machine);
    const named = Object.values(implementationsOf(machine).actions);
    for (const action of [...named, ...statesIn(machine.root).flatMap(actionsOf)])
      if (counts(Object(action))) this.types.add(Object(action).event?.type);
  }
}
