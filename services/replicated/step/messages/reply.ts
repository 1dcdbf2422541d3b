/**
 * The action with which an instance responds to a call.
 *
 * The actor system keeps a reply apart from the emitted events, so it is no change of the instance
 * and reaches no watcher. It travels as JSON: in the step's logged result, in the command's result,
 * and in the receipt of an id.
 */
import {
  type ActionArgs,
  type ActionFunction,
  type AnyEventObject,
  type EventObject,
  emit,
  type MachineContext,
  type ParameterizedObject,
} from 'xstate';
import { computedEvent } from '../../../../machines/xstate/computedEvent.js';
import { replyType } from '../../../../machines/xstate/replicatedParts.js';

export interface ReplyEvent {
  readonly type: typeof replyType;
  readonly value: unknown;
}

/** Declares the type of the reply to an event: `{ type: 'take' } & WithReply<number>`. */
export interface WithReply<Value> {
  /** For the compiler only. No event has this field. */
  readonly '~reply'?: { readonly value: Value };
}

/** The declared replies to these events. An event that declares none contributes `Default`. */
type DeclaredReply<E, Default> = E extends unknown
  ? '~reply' extends keyof E
    ? E extends WithReply<infer Value>
      ? Value
      : Default
    : Default
  : never;

/** Infers the type of an event. Outside a call, as in `Parameters`, it adds nothing. */
export type OfType<Type> = string extends Type ? unknown : { readonly type: Type };

/** The type of the reply to the events of `E` that have this type. */
export type ReplyTo<E extends EventObject, Type> = E extends unknown
  ? E['type'] & Type extends never
    ? never
    : DeclaredReply<E, unknown>
  : never;

/** Like `unknown`, except that a function in the same union keeps the types of its parameters. */
type AnyValue = object | string | number | bigint | boolean | null | undefined;

type ReplyValue<E> =
  unknown extends DeclaredReply<E, AnyValue> ? AnyValue : DeclaredReply<E, AnyValue>;

/**
 * Creates an action that gives the caller of `execute` a result, as the field `reply`, or answers
 * an {@link ask}. The value may be a function of `{ context, event }`, and may have up to 65,536
 * characters of JSON. A call that repeats an `id` gets the same reply. {@link WithReply} declares
 * its type.
 *
 * The first reply of a step counts, also that of a child actor. The step of a timer or an
 * invocation replies to the call that has started it, if that call has `until: 'reply'`. A step
 * without a caller drops its reply. Outside a cluster, the action emits
 * `{ type: 'xstate.replicated.reply', value }`.
 *
 * @example
 * ```ts
 * import { createCluster, replicate, reply, type WithReply } from 'raftchart';
 * import { assign, createMachine } from 'xstate';
 *
 * const tickets = createMachine({
 *   types: { events: {} as { type: 'take' } & WithReply<number> },
 *   context: { last: 0 },
 *   on: {
 *     take: {
 *       actions: [
 *         assign({ last: ({ context }) => context.last + 1 }),
 *         reply(({ context }) => context.last),
 *       ],
 *     },
 *   },
 * });
 * const machines = replicate({ tickets });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const result = await machines.actor(cluster, 'tickets', 'desk').execute({ type: 'take' });
 * console.log(result.reply); // 1
 * await cluster.stop();
 * ```
 */
export function reply<
  C extends MachineContext,
  Trigger extends AnyEventObject,
  P extends ParameterizedObject['params'] | undefined,
  E extends EventObject,
>(
  value:
    | ReplyValue<Trigger>
    | ((args: ActionArgs<C, Trigger, E>, params: P) => NoInfer<DeclaredReply<Trigger, unknown>>),
): ActionFunction<C, Trigger, E, P, never, never, never, never, never> {
  // biome-ignore lint/complexity/noArguments: a rest parameter would be part of the public type
  if (arguments.length !== 1)
    throw new TypeError('reply takes one argument: a value, or a function of { context, event }');
  return emit(computedEvent({ type: replyType, value })) as never;
}
