/** The events that a search tries although the test does not list them. */

import type { AnyStateMachine, EventObject } from 'xstate';
import { statesIn } from '../../../machines/xstate/stateNodes.js';
import { activeStateNodes, parseBuiltInEvent } from '../../../machines/xstate/xstateInternals.js';
import { eventDescriptorsIn, isDescribed } from '../../../properties/search/eventDescriptors.js';
import { isPromise, testIdOf } from '../model/childActors.js';
import { type Model, type ModelState } from '../model/model.js';
import type { AuditedModel } from './auditedModel.js';

/** Replaces the `*` of a wildcard, to stand for the events that the chart does not name. */
const unnamedType = '(other)';

export class InferredEvents {
  /** Why events were left out, by type. */
  readonly gaps = new Map<string, string>();
  /** Counts the events that were withdrawn. A search that has used one must start again. */
  withdrawnCount = 0;
  readonly #events = new Map<string, EventObject>();
  readonly #excluded = new Set<string>();
  readonly #model: Model;
  readonly #audited: AuditedModel | undefined;

  /** With `audited`, the events also include those that a system under test would not expect. */
  constructor(model: Model, audited: AuditedModel | undefined) {
    this.#model = model;
    this.#audited = audited;
  }

  get events(): Iterable<EventObject> {
    return this.#events.values();
  }

  onListed({ type }: EventObject): void {
    this.#audited?.listedTypes.add(type);
  }

  exclude(type: string): void {
    this.#excluded.add(type);
    if (this.#events.delete(type)) this.withdrawnCount++;
  }

  /** Adds each event that the chart names and that a test can send. */
  addEventsOf(machine: AnyStateMachine, listed: readonly EventObject[]): void {
    const descriptors = eventDescriptorsIn(machine.root);
    const unnamed = listed.filter(({ type }) => !descriptors.includes(type));
    for (const { type } of listed) this.exclude(type);
    for (const descriptor of descriptors) {
      if (!descriptor.endsWith('*')) {
        if (parseBuiltInEvent(descriptor)?.isOfActor !== false) this.#add(descriptor);
        continue;
      }
      if (this.#audited === undefined || descriptor.startsWith('xstate.')) continue;
      if (unnamed.some(({ type }) => !parseBuiltInEvent(type) && isDescribed(type, [descriptor])))
        continue;
      const type = descriptor.replace('*', unnamedType);
      const isGuarded = statesIn(machine.root).some(({ transitions }) =>
        transitions.get(descriptor)?.some(({ guard }) => guard !== undefined),
      );
      if (isGuarded)
        this.#audited.doubts.add(
          'needs-payload',
          `a guard may tell apart the events that only ${descriptor} matches; ` +
            'list examples in `events`',
          descriptor,
        );
      this.#add(type);
    }
  }

  /**
   * Adds the results of a state's promises, and withdraws the events whose payload it reads: from
   * this state in a proof, and otherwise from all. The test itself decides on the `decided` types.
   */
  onState(state: ModelState, decided: readonly string[]): void {
    if (state.snapshot.status !== 'active') return;
    for (const child of this.#audited === undefined ? [] : state.pending) {
      if (!isPromise(child)) continue;
      const id = testIdOf(child, state.pending);
      this.#add(`xstate.done.actor.${id}`);
      this.#add(`xstate.error.actor.${id}`);
    }
    for (const event of this.events)
      if (
        !decided.includes(event.type) &&
        this.#model.canReceive(state, event) &&
        this.#readsPayload(state, event)
      )
        this.#dropForPayload(state, event.type);
  }

  #add(type: string): void {
    if (!this.#excluded.has(type) && !this.#events.has(type)) this.#events.set(type, { type });
  }

  #dropForPayload(state: ModelState, type: string): void {
    const untried = this.#audited?.untriedTypes;
    if (untried === undefined) this.exclude(type);
    else untried.set(state, [...(untried.get(state) ?? []), type]);
    const name = type.replace(unnamedType, '*');
    const need = name === type ? 'a payload' : 'a type or a payload';
    this.gaps.set(
      name,
      `${name} was not tested, because it needs ${need}; list examples in \`events\``,
    );
  }

  /** Whether a guard or a built-in action reads more of the event than its type. */
  #readsPayload(state: ModelState, event: EventObject): boolean {
    let readCount = 0;
    const watch =
      <T>(read: (target: object, name: PropertyKey) => T) =>
      (_: object, name: PropertyKey): T => {
        if (typeof name === 'string' && !(name in event)) readCount++;
        return read(event, name);
      };
    const spy = new Proxy(event, {
      get: watch(Reflect.get),
      // A copy of an event without a payload makes a valid test, but it proves nothing of others.
      ...(this.#audited && {
        has: watch(Reflect.has),
        getOwnPropertyDescriptor: watch(Reflect.getOwnPropertyDescriptor),
        ownKeys() {
          readCount++;
          return Reflect.ownKeys(event);
        },
      }),
    }) as EventObject;
    try {
      const probe = this.#audited?.probe(state, event, spy);
      const next = probe?.state ?? this.#model.step(state, spy);
      // XState reads the error that ends a machine.
      if (next.snapshot.status === 'error' && !mayGuardChildError(state)) readCount--;
      if (event.type.endsWith(unnamedType) && probe?.key?.text.includes(unnamedType) === true)
        return true;
    } catch {
      // If the missing payload is not the cause, the search takes this step and reports the error.
    }
    return readCount > 0;
  }
}

/** Whether a guard may see the error of a child machine, which XState puts into a new event. */
function mayGuardChildError({ snapshot, children = [], pending }: ModelState): boolean {
  return [snapshot, ...children]
    .flatMap(activeStateNodes)
    .flatMap(({ transitions }) => [...transitions.values()].flat())
    .some(({ eventType, guard }) => {
      const { kind, about } = parseBuiltInEvent(eventType) ?? {};
      return guard !== undefined && kind === 'error' && !pending.some(({ id }) => id === about);
    });
}
