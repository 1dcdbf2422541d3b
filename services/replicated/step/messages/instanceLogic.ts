/** The actor logic with which an instance invokes another. `links.ts` has the protocol. */
import {
  type AnyStateMachine,
  fromPromise,
  type InputFrom,
  type OutputFrom,
  type PromiseActorLogic,
} from 'xstate';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { type ChildKey, withLinkDefinition } from '../../../../machines/xstate/replicatedParts.js';

export interface InstanceOptions {
  /** Drops a late output that the parent does not take, instead of keeping it for an operator. */
  readonly droppable?: boolean | undefined;
}

/** The event for an output or a reply that arrives after its child or its ask was stopped. */
export interface LateOutputEvent<Output = unknown> {
  readonly type: '@lateOutput';
  /** The machine name of the child, or of the instance that was asked. */
  readonly machine: string;
  readonly key: string;
  readonly output: Output;
}

const knownOptions: KnownOptions<InstanceOptions> = { droppable: true };

/**
 * Creates actor logic that runs an instance of `machine` as a child, in any group. The child starts
 * with the `input` of `invoke` or `spawnChild`. Exactly once, `onDone` receives its output or
 * `onError` its failure. If the parent stops it first, the child stops too, unless its chart names
 * the event `@cancelled`, which it then receives. A spawned child outlives the end of its parent.
 * If the child finishes before its cancellation arrives, the parent gets a {@link LateOutputEvent}.
 *
 * Without `key`, each invocation gets a new key. If a key is in use, `onError` receives an error
 * with the code `INSTANCE_EXISTS`. Give the child's type to check its input and output, as in
 * `instance<typeof shipment>('shipment')`.
 *
 * Outside a cluster the logic rejects, so replace it with a promise in `machine.provide`.
 *
 * @example
 * ```ts
 * import { createCluster, instance, replicate } from 'raftchart';
 * import { createActor, createMachine, waitFor } from 'xstate';
 *
 * const shipment = createMachine({
 *   initial: 'packing',
 *   states: { packing: { after: { 10: 'sent' } }, sent: { type: 'final' } },
 * });
 * const src = instance('shipment', ({ parentKey }) => parentKey);
 * const order = createMachine({
 *   initial: 'shipping',
 *   states: { shipping: { invoke: { src, onDone: 'shipped' } }, shipped: {} },
 * });
 * const machines = replicate({ order, shipment });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const logic = machines.actor(cluster, 'order', '7');
 * await logic.start();
 * const { value } = await waitFor(createActor(logic).start(), (it) => it.matches('shipped'));
 * console.log(value); // shipped
 * await cluster.stop();
 * ```
 */
export function instance<Child extends AnyStateMachine = AnyStateMachine>(
  machine: string,
  key?: ChildKey<InputFrom<Child>>,
  options: InstanceOptions = {},
): PromiseActorLogic<OutputFrom<Child>, InputFrom<Child>> {
  if (typeof machine !== 'string' || machine === '' || machine.includes('/'))
    throw new TypeError('instance() takes the name that a machine has in replicate()');
  if (key === '' || !['undefined', 'string', 'function'].includes(typeof key))
    throw new TypeError(`instance('${machine}'): the key must be a non-empty string or a function`);
  assertKnownOptions('instance', options, knownOptions);
  const { droppable } = options;
  if (droppable !== undefined && typeof droppable !== 'boolean')
    throw new TypeError(`instance('${machine}'): droppable must be true or false`);
  const problem = `instance('${machine}') runs only in a cluster; replace it with machine.provide`;
  const logic = fromPromise<OutputFrom<Child>, InputFrom<Child>>(() =>
    Promise.reject(new Error(problem)),
  );
  return withLinkDefinition(logic, { machine, key, ...(droppable === true && { droppable }) });
}
