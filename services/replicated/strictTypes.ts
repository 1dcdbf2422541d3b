/**
 * The types with which the compiler checks calls against the machines: the states and fields of a
 * filter, the input of `start`, the result of `migrate`, and the events of messages.
 */
import type {
  ActionArgs,
  ActionFunction,
  AnyStateMachine,
  ContextFrom,
  EventFromLogic,
  EventObject,
  InputFrom,
  MachineContext,
  ParameterizedObject,
  Snapshot,
  SnapshotFrom,
  StateValueFrom,
} from 'xstate';
import type { ContextFilter, FieldRange } from '../platform/operations/admin/actorAdmin.js';
import type { ExecuteOptions, ReplicatedLogic, StartResult } from './client/replicatedLogic.js';
import type { OldInstance } from './step/machineVersions.js';
import {
  type Computed,
  type MessageOptions,
  sendToInstance,
} from './step/messages/sendToInstance.js';

/** The paths of the states in a state value, such as `paying` and `paying.card`. */
type StatePath<Value> = string extends Value
  ? string
  : Value extends string
    ? Value
    : {
        [K in keyof Value & string]-?: K | `${K}.${StatePath<NonNullable<Value[K]>>}`;
      }[keyof Value & string];

/** A state of the machine. XState knows the states only of a machine that comes from `setup`. */
type StateOf<M> = M extends AnyStateMachine
  ? StateValueFrom<M> | StatePath<SnapshotFrom<M>['value']>
  : never;

export type FieldPath<M extends AnyStateMachine> =
  `${keyof SnapshotFrom<M>['context'] & string}${'' | `.${string}`}`;

type FieldOf<M> = M extends AnyStateMachine ? FieldPath<M> : never;

/** The options of `list` and `count` that name states and fields of the machines `M`. */
export interface FilterOf<M> {
  readonly state?: NoInfer<StateOf<M> | readonly StateOf<M>[]> | undefined;
  readonly context?:
    | ContextFilter
    | NoInfer<{ readonly [Path in FieldOf<M>]?: ContextFilter[string] }>
    | undefined;
  readonly range?: NoInfer<{ readonly [Path in FieldOf<M>]?: FieldRange }> | undefined;
  readonly orderBy?: NoInfer<FieldOf<M>> | undefined;
}

/** The logic of an instance that cannot begin without input. */
export interface LogicWithInput<
  M extends AnyStateMachine,
  S extends Snapshot<unknown> = SnapshotFrom<M>,
> extends ReplicatedLogic<M, S> {
  // oxlint-disable-next-line typescript/no-misused-promises -- XState calls the other signature
  start(
    options: { readonly input: InputFrom<M> } & ExecuteOptions<undefined>,
  ): Promise<StartResult<M, S>>;
  // oxlint-disable-next-line typescript/no-misused-promises -- see above
  start(
    options: { readonly input: InputFrom<M> } & ExecuteOptions,
  ): Promise<StartResult<M, S | undefined>>;
  // oxlint-disable-next-line typescript/no-misused-promises -- see above
  start(snapshot: S, scope: any): void;
}

/** Includes `true` if any member of the union `Given` is a valid `Input`. */
type Accepts<Input, Given> = Given extends Input ? true : false;

/** The logic of an instance whose machine has no function in the option `input` of `replicate`. */
export type LogicOf<M extends AnyStateMachine, S extends Snapshot<unknown> = SnapshotFrom<M>> =
  // oxlint-disable-next-line typescript/no-generated-empty-object-type -- An input may be empty.
  true extends Accepts<InputFrom<M>, { key: string } | Record<never, never> | undefined>
    ? ReplicatedLogic<M, S>
    : LogicWithInput<M, S>;

/**
 * An instance of one of the machines `Ms`, with the context that its machine has in `Version`. The
 * context of a machine that has another name there has the type `any`.
 */
export type InstanceOf<
  Ms extends Readonly<Record<string, AnyStateMachine>>,
  Version extends Readonly<Record<string, AnyStateMachine>> = Ms,
> = string extends keyof Version
  ? OldInstance
  : {
      [K in keyof Ms & string]: OldInstance<
        K,
        K extends keyof Version ? ContextFrom<Version[K]> : any
      >;
    }[keyof Ms & string];

type EventOf<Receiver> = Receiver extends AnyStateMachine ? EventFromLogic<Receiver> : Receiver;

/** The result of {@link typedSendToInstance}. */
export type TypedSendToInstance<Receivers> = <
  K extends keyof Receivers & string,
  C extends MachineContext,
  Trigger extends EventObject,
  P extends ParameterizedObject['params'] | undefined,
  E extends EventObject,
>(
  machine: K,
  key: Computed<string, ActionArgs<C, Trigger, E>, P>,
  event: Computed<NoInfer<EventOf<Receivers[K]>>, ActionArgs<C, Trigger, E>, P>,
  options?: MessageOptions,
) => ActionFunction<C, Trigger, E, P, never, never, never, never, never>;

/**
 * Returns {@link sendToInstance} with the names and events of its receivers checked. A receiver is
 * given by the type of its machine, or by that of its events if machines send to each other.
 *
 * @example
 * ```ts
 * import { replicate, typedSendToInstance } from 'raftchart';
 * import { createMachine } from 'xstate';
 *
 * const stock = createMachine({ types: { events: {} as { type: 'reserve' } } });
 * const send = typedSendToInstance<{ stock: typeof stock; cart: { type: 'reserved' } }>();
 * const order = createMachine({ entry: send('stock', 'lamp', { type: 'reserve' }) });
 * export const machines = replicate({ order, stock });
 * ```
 */
export function typedSendToInstance<
  Receivers extends { readonly [K in keyof Receivers]: AnyStateMachine | EventObject },
>(): TypedSendToInstance<Receivers> {
  return sendToInstance as never;
}
