/** Names what a search takes for granted: what it did not run, and what it cannot compare. */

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
import { isOpaque, valueKey } from '../../../sim/valueKey.js';
import { childName, isActor, isMachine, type PendingChild } from '../model/childActors.js';

const { raise, sendTo } = builtInActionTypes;

export class Assumptions {
  readonly messages = new Set<string>();
  /** The types of the events that the chart raises, or that it gets from itself or a child. */
  readonly internalTypes = new Set<string>();
  readonly #seenActions = new WeakSet<object>();
  readonly #seenMachines = new Set<AnyStateMachine>();

  constructor(machine: AnyStateMachine) {
    this.#addDeclaredEvents(machine, ({ type }) => type === raise);
  }

  onAction({ type, exec, info, params }: BoundAction): void {
    const { self } = info as { readonly self: AnyActorRef };
    if (type === raise || type === sendTo) {
      const { to = self, event } = params as BuiltInActionParams;
      if (isIdleParent(to)) this.messages.add('the machine has a parent');
      else if (isIdleParent(hostedActor.parentOf(Object(to)))) this.internalTypes.add(event?.type);
      else if (Object(to) === to && Object(to).system !== self.system)
        this.messages.add('an actor outside the chart did not run');
    }
    if (type.startsWith('xstate.')) return;
    const machine = hostedActor.logicOf(self) as AnyStateMachine;
    if (exec === undefined) this.messages.add(`the action ${type} has no implementation`);
    else if (implementationsOf(machine).actions[type] === exec)
      this.messages.add(`the action ${type} did not run`);
    else if (!this.#seenActions.has(exec)) {
      this.#seenActions.add(exec);
      // A minifier renames functions, so an inline action is named by its state.
      const owners = statesIn(machine.root).filter((state) => actionsOf(state).includes(exec));
      for (const { id } of owners) this.messages.add(`an inline action of ${id} did not run`);
      if (owners.length === 0) this.messages.add(`an enqueued action of ${machine.id} did not run`);
    }
  }

  /** Notes the values of a context that have more to them than a key shows. */
  onContext(context: unknown): void {
    const isOwn = (item: unknown): boolean => !isActor(Object(item)) && !isMachine(item);
    for (const item of valueKey(context, (part) => (isOwn(part) ? undefined : 0)).references) {
      if (item === context || !isOwn(item) || !isOpaque(item)) continue;
      const kind =
        typeof item === 'object' ? `an instance of ${item!.constructor?.name}` : `a ${typeof item}`;
      this.messages.add(`${kind} is opaque`);
    }
  }

  /** Notes the children of a state: those that do not run, and the machines that do. */
  onChildren(pending: readonly PendingChild[], running: readonly AnyStateMachine[]): void {
    for (const child of pending) {
      const problem = child.logic === undefined ? 'has no implementation' : 'did not run';
      this.messages.add(`${childName(child)} ${problem}`);
      if (pending.some((other) => other !== child && other.id === child.id))
        this.messages.add(`the actors with the id ${child.id} end in the order of their parents`);
    }
    for (const logic of [...pending.map((child) => child.logic), ...running])
      if (isMachine(logic)) this.#addDeclaredEvents(logic, ({ to }) => to === '#_parent');
  }

  /** Adds the constant events of a machine's actions, which the search may never reach. */
  #addDeclaredEvents(machine: AnyStateMachine, counts: (action: BuiltInFunction) => boolean): void {
    if (this.#seenMachines.has(machine)) return;
    this.#seenMachines.add(machine);
    const named = Object.values(implementationsOf(machine).actions);
    for (const action of [...named, ...statesIn(machine.root).flatMap(actionsOf)])
      if (counts(Object(action))) this.internalTypes.add(Object(action).event?.type);
  }
}
