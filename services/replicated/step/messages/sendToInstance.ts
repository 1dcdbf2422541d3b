/** The action with which an instance sends a message to another instance. */
import {
  type ActionArgs,
  type ActionFunction,
  type AnyEventObject,
  type EventObject,
  emit,
  type MachineContext,
  type ParameterizedObject,
} from 'xstate';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { computedEvent } from '../../../../machines/xstate/computedEvent.js';
import { messageType } from '../../../../machines/xstate/replicatedParts.js';
import type { Message } from '../../model/state/instance.js';

export { messageType };

/** With a `link`, `machine` is the name under which the receiver is stored. */
export interface MessageEvent extends Pick<Message, 'link' | 'create' | 'droppable'> {
  readonly type: typeof messageType;
  readonly machine: string;
  readonly key: string;
  readonly event: EventObject;
  readonly returnUnhandled?: true;
  /** Set on the cancellation of a spawned child whose parent has ended. */
  readonly outlivesParent?: true;
  /** The numbers of the sending child and of its ancestors below the root, innermost first. */
  readonly senders?: readonly number[];
}

export interface MessageOptions {
  /** Marks a notice that is dropped, and not kept, if nobody takes it. */
  readonly droppable?: boolean | undefined;
  /** Below feature level 10, a message that no transition takes returns only with this option. */
  readonly returnUnhandled?: boolean | undefined;
  /** If false, the message does not create its receiver, which then counts as `missing`. */
  readonly create?: boolean | undefined;
}

/** The event that a sender receives if the receiver has not applied its message. */
export interface UndeliveredEvent {
  readonly type: '@undelivered';
  /** The machine name of the instance that rejected the message. */
  readonly machine: string;
  readonly key: string;
  readonly event: EventObject;
  /**
   * Why the receiver rejected the message: it is in a `final` state, it has `failed`, its
   * machine `threw` on the event, it left the event `unhandled`, or it is `missing`.
   */
  readonly reason: 'final' | 'failed' | 'threw' | 'invalid' | 'unhandled' | 'missing';
}

export type Computed<T, Args, Params> = T | ((args: Args, params: Params) => T);

const knownOptions: KnownOptions<MessageOptions> = {
  droppable: true,
  returnUnhandled: true,
  create: true,
};

/**
 * Creates an action that sends `event` to the instance of `machine` with this key, and creates that
 * instance unless it is a workflow. The message is delivered exactly once, and in order with the
 * other messages between the same two instances. If the receiver does not apply it, a sender whose
 * chart names `@undelivered` receives an {@link UndeliveredEvent}. Otherwise the message is kept
 * for an operator. Each argument may be a function of `{ context, event }`.
 *
 * Outside a cluster, the action emits `{ type: 'xstate.replicated.message', machine, key, event }`.
 *
 * @example
 * ```ts
 * import { createCluster, replicate, sendToInstance } from 'raftchart';
 * import { createActor, createMachine, waitFor } from 'xstate';
 *
 * const order = createMachine({ entry: sendToInstance('stock', 'lamp', { type: 'reserve' }) });
 * const stock = createMachine({
 *   initial: 'free',
 *   states: { free: { on: { reserve: 'reserved' } }, reserved: {} },
 * });
 * const machines = replicate({ order, stock });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * await machines.actor(cluster, 'order', '7').start();
 * const lamp = createActor(machines.actor(cluster, 'stock', 'lamp')).start();
 * console.log((await waitFor(lamp, (it) => it.matches('reserved'))).value); // reserved
 * await cluster.stop();
 * ```
 */
export function sendToInstance<
  C extends MachineContext,
  Trigger extends EventObject,
  P extends ParameterizedObject['params'] | undefined,
  E extends EventObject,
>(
  machine: Computed<string, ActionArgs<C, Trigger, E>, P>,
  key: Computed<string, ActionArgs<C, Trigger, E>, P>,
  event: Computed<AnyEventObject, ActionArgs<C, Trigger, E>, P>,
  options: MessageOptions = {},
): ActionFunction<C, Trigger, E, P, never, never, never, never, never> {
  assertKnownOptions('sendToInstance', options, knownOptions);
  const { droppable, returnUnhandled, create } = options;
  if (create !== undefined && typeof create !== 'boolean')
    throw new TypeError('sendToInstance: create must be true or false');
  if (droppable !== undefined && typeof droppable !== 'boolean')
    throw new TypeError('sendToInstance: droppable must be true or false');
  return emit(
    computedEvent({
      type: messageType,
      machine,
      key,
      event,
      ...(returnUnhandled === true && { returnUnhandled }),
      ...(droppable === true && { droppable }),
      ...(create === false && { create }),
    }),
  ) as never;
}
