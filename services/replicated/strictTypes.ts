/** Strictly typed forms of `replicate` and `sendToInstance`, with the same behaviour. */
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
  SnapshotFrom,
  StateValueFrom,
} from 'xstate';
import type { ContextFilter, FieldRange } from '../platform/operations/admin/actorAdmin.js';
import type { ActorConnection } from './client/followChanges.js';
import type { ExecuteOptions, ReplicatedLogic, StartResult } from './client/replicatedLogic.js';
import type { InstanceCounts } from './reads/listing/scanInstances.js';
import {
  type FieldPath,
  type InstancePage,
  type ListOptions,
  type MachinesByName,
  type Replicated,
  type ReplicateOptions,
  replicate,
} from './replicate.js';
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

type FieldOf<M> = M extends AnyStateMachine ? FieldPath<M> : never;

export type StrictListOptions<Ms extends MachinesByName, K extends keyof Ms & string> = Omit<
  ListOptions<K>,
  'state' | 'context' | 'range' | 'orderBy'
> & {
  readonly state?: NoInfer<StateOf<Ms[K]> | readonly StateOf<Ms[K]>[]> | undefined;
  readonly context?:
    | ContextFilter
    | NoInfer<{ readonly [Path in FieldOf<Ms[K]>]?: ContextFilter[string] }>
    | undefined;
  readonly range?: NoInfer<{ readonly [Path in FieldOf<Ms[K]>]?: FieldRange }> | undefined;
  readonly orderBy?: NoInfer<FieldOf<Ms[K]>> | undefined;
};

/** The logic of an instance that cannot begin without input. */
export interface LogicWithInput<M extends AnyStateMachine> extends ReplicatedLogic<M> {
  // oxlint-disable-next-line typescript/no-misused-promises -- XState calls the other signature
  start(
    options: { readonly input: InputFrom<M> } & ExecuteOptions<undefined>,
  ): Promise<StartResult<M>>;
  // oxlint-disable-next-line typescript/no-misused-promises -- see above
  start(
    options: { readonly input: InputFrom<M> } & ExecuteOptions,
  ): Promise<StartResult<M, SnapshotFrom<M> | undefined>>;
  // oxlint-disable-next-line typescript/no-misused-promises -- see above
  start(snapshot: SnapshotFrom<M>, scope: any): void;
}

/** `Defaulted` names the machines for which the option `input` of `replicate` has a function. */
export interface StrictReplicated<Ms extends MachinesByName, Defaulted extends keyof Ms = never>
  extends Replicated<Ms> {
  // Each method has two signatures. Only then does the compiler ignore their type parameters when
  // it compares this type with `Replicated<any>`.
  list(connection: ActorConnection): Promise<InstancePage<Ms>>;
  list<K extends keyof Ms & string = keyof Ms & string>(
    connection: ActorConnection,
    options?: StrictListOptions<Ms, K>,
  ): Promise<InstancePage<Ms, K>>;
  count(connection: ActorConnection): Promise<InstanceCounts>;
  count<K extends keyof Ms & string = keyof Ms & string>(
    connection: ActorConnection,
    options?: Omit<StrictListOptions<Ms, K>, 'limit' | 'cursor'>,
  ): Promise<InstanceCounts>;
  actor<K extends Defaulted & string>(
    connection: ActorConnection,
    machine: K,
    key: string,
  ): ReplicatedLogic<Ms[K]>;
  actor<K extends keyof Ms & string>(
    connection: ActorConnection,
    machine: K,
    key: string,
  ): [K] extends [Defaulted]
    ? ReplicatedLogic<Ms[K]>
    : { key: string } extends InputFrom<Ms[K]>
      ? ReplicatedLogic<Ms[K]>
      : LogicWithInput<Ms[K]>;
}

/** An instance of one of the machines, as `migrate` receives and returns it. */
export type InstanceOf<Ms extends MachinesByName> = {
  [K in keyof Ms & string]: Omit<OldInstance, 'machine' | 'context'> & {
    readonly machine: K;
    readonly context: ContextFrom<Ms[K]>;
  };
}[keyof Ms & string];

export interface StrictOptions<
  Ms extends MachinesByName,
  Defaulted extends keyof Ms,
  Before extends MachinesByName,
> extends Omit<ReplicateOptions<Ms>, 'input' | 'before' | 'migrate'> {
  readonly input?: { readonly [K in Defaulted]: (key: string) => NoInfer<InputFrom<Ms[K]>> };
  readonly before?: Replicated<Before>;
  /** Converts an instance of `before`. Without `before`, the old context has the type `any`. */
  readonly migrate?: (
    old: [Before] extends [never] ? OldInstance & { readonly machine: any } : InstanceOf<Before>,
    from: number,
  ) => NoInfer<InstanceOf<Ms>>;
}

/**
 * Like {@link replicate}, but the compiler also checks the states, ranges and order of `list` and
 * `count`, the context that `migrate` returns, and that `start` gets input if the machine needs
 * more than `key`.
 *
 * @example
 * ```ts
 * import { replicateStrict, typedSendToInstance } from 'raftchart';
 * import { createMachine } from 'xstate';
 *
 * const stock = createMachine({ types: { events: {} as { type: 'reserve' } } });
 * const send = typedSendToInstance<{ stock: typeof stock }>();
 * const order = createMachine({ entry: send('stock', 'lamp', { type: 'reserve' }) });
 * export const machines = replicateStrict({ order, stock });
 * ```
 */
export function replicateStrict<
  Ms extends MachinesByName,
  Defaulted extends keyof Ms = never,
  Before extends MachinesByName = never,
>(machines: Ms, options?: StrictOptions<Ms, Defaulted, Before>): StrictReplicated<Ms, Defaulted> {
  return replicate(machines, options as ReplicateOptions<Ms>) as never;
}

type EventOf<Receiver> = Receiver extends AnyStateMachine ? EventFromLogic<Receiver> : Receiver;

/**
 * Returns {@link sendToInstance} with the names and events of its receivers checked. A receiver is
 * given by the type of its machine, or by that of its events if machines send to each other.
 *
 * @example
 * const send = typedSendToInstance<{ stock: typeof stock; cart: { type: 'reserved' } }>();
 * const reserve = send('stock', 'lamp', { type: 'reserve' });
 */
export function typedSendToInstance<
  Receivers extends { readonly [K in keyof Receivers]: AnyStateMachine | EventObject },
>(): <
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
) => ActionFunction<C, Trigger, E, P, never, never, never, never, never> {
  return sendToInstance as never;
}
