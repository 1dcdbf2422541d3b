/**
 * Implements a local XState actor that is a proxy for a replicated instance. The actor shows the
 * snapshots that a `ProxyPort` delivers, and sends its events through that port. Servers and
 * browsers both use this code.
 */
import type { AnyActor, AnyActorScope, AnyMachineSnapshot, EventObject } from 'xstate';
import { copyValue } from '../../../actors/basics/copyValue.js';
import { errorMessageOf } from '../../../actors/raftError.js';
import {
  divertEvents,
  hasListener,
  observersOf,
} from '../../../machines/xstate/xstateInternals.js';
import { pack, unpack } from '../model/packing/pack.js';
import type { Unsubscribe } from '../reads/changes/watchable.js';
import { printRejection } from './unheardRejections.js';

export type ActorSelf = AnyActorScope['self'];

export interface ProxyUpdate {
  readonly emitted: readonly EventObject[];
  /** Returns the actor's next snapshot. The actor ends unless its status is *active*. */
  snapshot(before: AnyMachineSnapshot): AnyMachineSnapshot;
}

export interface ProxyPort {
  /** The instance, as a printed rejection names it. */
  readonly address: string;
  /** Subscribes to the instance's updates. Called each time a proxy actor starts. */
  follow(self: ActorSelf, onUpdate: (update: ProxyUpdate) => void, input: unknown): Unsubscribe;
  /** Sends an event. The port passes a later rejection to `reportRejection`. May throw. */
  send(self: ActorSelf, event: EventObject): void;
  /**
   * Called before the actor ends with the snapshot `last`. Returns false if the actor has no
   * pending events. Otherwise calls `done` once all of them have been applied or rejected.
   */
  drain(self: ActorSelf, last: AnyMachineSnapshot, done: () => void): boolean;
}

/** Events that the proxy sends to itself. The prefix keeps them apart from the user's events. */
type InternalEvent =
  | { readonly type: 'xstate.replicated.updated'; readonly update: ProxyUpdate }
  | { readonly type: 'xstate.replicated.refused'; readonly rejection: EventObject }
  | { readonly type: 'xstate.replicated.ended'; readonly snapshot: AnyMachineSnapshot }
  | { readonly type: 'xstate.stop' };

/** Implements `start` and `transition` of an actor logic, for any number of actors. */
export class ProxyActors {
  readonly #port: ProxyPort;
  /** The subscription of each actor. React restarts an actor when its component remounts. */
  readonly #subscriptions = new WeakMap<ActorSelf, Unsubscribe>();
  readonly #inputs = new WeakMap<ActorSelf, unknown>();

  constructor(port: ProxyPort) {
    this.#port = port;
  }

  /** Copies the input when its actor is created, because it is sent only when the actor starts. */
  keepInput(scope: AnyActorScope | undefined, input: unknown): void {
    if (scope?.self !== undefined) this.#inputs.set(scope.self, copyValue(input));
  }

  start(self: ActorSelf): void {
    this.#unsubscribe(self);
    const onUpdate = (update: ProxyUpdate) =>
      self.send({ type: 'xstate.replicated.updated', update } as never);
    const input: unknown = this.#inputs.get(self) ?? (self as AnyActor).options.input;
    this.#subscriptions.set(self, this.#port.follow(self, onUpdate, input));
  }

  transition(
    snapshot: AnyMachineSnapshot,
    event: EventObject,
    scope: AnyActorScope,
  ): AnyMachineSnapshot {
    const internalEvent = event as InternalEvent;
    switch (internalEvent.type) {
      case 'xstate.replicated.updated': {
        for (const emitted of internalEvent.update.emitted) emitLater(scope, emitted);
        const nextSnapshot = internalEvent.update.snapshot(snapshot);
        return nextSnapshot.status === 'active'
          ? nextSnapshot
          : this.#end(snapshot, nextSnapshot, scope.self);
      }
      case 'xstate.replicated.refused':
        emitLater(scope, internalEvent.rejection);
        return snapshot;
      case 'xstate.replicated.ended':
        return this.#lastSnapshot(internalEvent.snapshot, scope.self);
      case 'xstate.stop':
        this.#unsubscribe(scope.self);
        return { ...snapshot, status: 'stopped' } as never;
      default:
        try {
          this.#port.send(scope.self, event);
        } catch (error) {
          reportRejection(scope.self, this.#port.address, event, error);
        }
        return snapshot;
    }
  }

  /**
   * Ends the actor with the snapshot `last`, once all its events have been applied or rejected. It
   * cannot end sooner, because XState removes an ended actor's listeners for `@rejected`.
   */
  #end(before: AnyMachineSnapshot, last: AnyMachineSnapshot, self: ActorSelf): AnyMachineSnapshot {
    this.#unsubscribe(self);
    const end = () => sendIfActive(self, { type: 'xstate.replicated.ended', snapshot: last });
    return this.#port.drain(self, last, end) ? before : this.#lastSnapshot(last, self);
  }

  /**
   * Returns the actor's final snapshot, `last`, and prints the events that it gets from now on. If
   * `last` is an error snapshot, first gives every observer a no-op error handler. XState rethrows
   * unobserved errors globally, so a deliberately stopped connection or a failed instance would
   * otherwise crash every process that watches it.
   */
  #lastSnapshot(last: AnyMachineSnapshot, self: ActorSelf): AnyMachineSnapshot {
    const hasFailed = last.status === 'error';
    divertEvents(self, (event) => {
      if (event.type.startsWith('xstate.')) return;
      const reason = hasFailed ? errorMessageOf(last.error) : 'the instance has ended';
      printRejection(this.#port.address, event, new Error(reason));
    });
    if (!hasFailed) return last;
    self.subscribe({ error: () => {} });
    for (const observer of observersOf(self)) observer.error ??= () => {};
    return last;
  }

  #unsubscribe(self: ActorSelf): void {
    this.#subscriptions.get(self)?.();
    this.#subscriptions.delete(self);
  }
}

export function failureUpdate(error: unknown): ProxyUpdate {
  return { emitted: [], snapshot: (before) => ({ ...before, status: 'error', error }) as never };
}

/** Returns the caller's event, or a copy from its packed JSON if the caller has changed it. */
export function eventAsSent(event: EventObject, json: string): EventObject {
  try {
    if (JSON.stringify(pack(event, 'event')) === json) return event;
  } catch {
    // The event has got a value that cannot be packed.
  }
  return unpack(JSON.parse(json), 'event') as EventObject;
}

/** Makes the actor emit `@rejected`, or prints the rejection if nobody listens, as after `stop`. */
export function reportRejection(
  self: ActorSelf,
  address: string,
  event: EventObject,
  error: unknown,
): void {
  const isHeard = self.getSnapshot().status === 'active' && hasListener(self, '@rejected');
  if (!isHeard) return printRejection(address, event, error);
  const rejection = { type: '@rejected', event, error };
  self.send({ type: 'xstate.replicated.refused', rejection } as never);
}

/**
 * Turns an error snapshot into an active snapshot, because the instance may have been retried since
 * the snapshot was taken. If the instance is still failed, the subscription reports the failure
 * once the actor's observers are attached.
 */
export function withoutError<S extends object>(snapshot: S): S {
  const { status } = snapshot as { readonly status?: string };
  return status === 'error' ? { ...snapshot, status: 'active', error: undefined } : snapshot;
}

function sendIfActive(self: ActorSelf, event: InternalEvent): void {
  if (self.getSnapshot().status === 'active') self.send(event as never);
}

function emitLater(scope: AnyActorScope, event: EventObject): void {
  scope.defer(() => scope.emit(event as never));
}
