/** The actor logic with which an instance asks another. `questions.ts` has the protocol. */
import {
  type AnyActorRef,
  type AnyEventObject,
  type AnyStateMachine,
  type EventFromLogic,
  fromPromise,
  type PromiseActorLogic,
} from 'xstate';
import { withLinkDefinition } from '../../../../machines/xstate/replicatedParts.js';
import type { ReplyTo } from './reply.js';

/** A value, or a function that computes it for the asking actor. */
type AskArgument<Value> =
  | Value
  | ((args: { readonly context: any; readonly event: any; readonly self: AnyActorRef }) => Value);

/** The events that a machine takes. A machine without types takes all. */
type EventsOf<Receiver extends AnyStateMachine> = 0 extends 1 & EventFromLogic<Receiver>
  ? AnyEventObject
  : EventFromLogic<Receiver>;

/**
 * Creates actor logic for `invoke` that sends `event` to the instance of `machine` with this key,
 * and waits for the answer. Exactly once, `onDone` receives the `reply` of the receiver's step, or
 * `onError` an error with the code `ASK_REJECTED` and a `reason`. An answer that arrives after the
 * state was left is a {@link LateOutputEvent}. The key and the event may be functions of
 * `{ context, event }`.
 *
 * Give the receiver's type and the type of the event to check that event and its reply, as in
 * `ask<typeof slot, 'take'>('slot', key, { type: 'take' })`.
 *
 * Outside a cluster the logic rejects, so replace it with a promise in `machine.provide`.
 *
 * @example
 * ```ts
 * import { ask, createCluster, replicate } from 'raftchart';
 * import { createActor, createMachine, waitFor } from 'xstate';
 *
 * const slot = createMachine({
 *   initial: 'free',
 *   states: { free: { on: { take: 'taken' } }, taken: {} },
 * });
 * const src = ask('slot', 'monday', { type: 'take' });
 * const booking = createMachine({
 *   initial: 'asking',
 *   states: {
 *     asking: { invoke: { src, onDone: 'booked', onError: 'refused' } },
 *     booked: {},
 *     refused: {},
 *   },
 * });
 * const machines = replicate({ booking, slot });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const logic = machines.actor(cluster, 'booking', '7');
 * await logic.start();
 * const { value } = await waitFor(createActor(logic).start(), (it) => !it.matches('asking'));
 * console.log(value); // booked
 * await cluster.stop();
 * ```
 */
export function ask<
  Receiver extends AnyStateMachine = AnyStateMachine,
  Type extends EventsOf<Receiver>['type'] = EventsOf<Receiver>['type'],
>(
  machine: string,
  key: AskArgument<string>,
  event: AskArgument<EventsOf<Receiver> & { readonly type: NoInfer<Type> }>,
): PromiseActorLogic<ReplyTo<EventsOf<Receiver>, Type>> {
  if (typeof machine !== 'string' || machine === '' || machine.includes('/'))
    throw new TypeError('ask() takes the name that a machine has in replicate()');
  if (key === '' || !['string', 'function'].includes(typeof key))
    throw new TypeError(`ask('${machine}'): the key must be a non-empty string or a function`);
  if (typeof event !== 'function' && typeof Object(event).type !== 'string')
    throw new TypeError(
      `ask('${machine}'): the event must be an object with a type, or a function`,
    );
  // biome-ignore lint/complexity/noArguments: a rest parameter would be part of the public type
  if (arguments.length > 3) throw new TypeError(`ask('${machine}') has no options`);
  const problem = `ask('${machine}') runs only in a cluster; replace it with machine.provide`;
  const logic = fromPromise<ReplyTo<EventsOf<Receiver>, Type>>(() =>
    Promise.reject(new Error(problem)),
  );
  return withLinkDefinition(logic, { machine, key: undefined, question: { key, event } });
}
