/**
 * RxJS operators that make a link lose, duplicate, reorder or partition its RPCs. They also work on
 * the outbound stream that a transport subscribes to.
 */
import {
  asyncScheduler,
  delayWhen,
  filter,
  isObservable,
  type MonoTypeOperatorFunction,
  map,
  mergeMap,
  type Observable,
  of,
  type SchedulerLike,
  startWith,
  timer,
  withLatestFrom,
} from 'rxjs';
import type { OutboundRpc, Rpc } from '../../actors/observing/rpcs.js';
import { assertKnownOptions, type KnownOptions } from '../../machines/basics/knownOptions.js';
import type { ServerId } from '../../machines/state/entry.js';
import { draw, isWithinPercent, purposes, textHash } from '../../sim/random.js';

export interface RandomLinkOptions {
  /** The seed that decides which RPCs are affected. Default: the test cluster's seed, or 0. */
  readonly seed?: number | undefined;
}

/** Groups of servers that reach only each other. An empty list means that there is no partition. */
export type Partition = readonly (readonly ServerId[])[];

const knownRandomLinkOptions: KnownOptions<RandomLinkOptions> = { seed: true };

/**
 * Drops each RPC with a probability from 0 to 1.
 *
 * @example
 * ```ts
 * import { fromReducer } from 'raftchart';
 * import { createTestCluster, duplicateRpcs, loseRpcs } from 'raftchart/testing';
 *
 * const cluster = createTestCluster({
 *   stateMachine: fromReducer({ initial: 0, apply: (state) => ({ state, result: 'done' }) }),
 *   link: (rpcs$) => rpcs$.pipe(loseRpcs(0.1), duplicateRpcs(0.1)),
 * });
 * console.log(await cluster.settled(cluster.execute(1))); // done
 * await cluster.stop();
 * ```
 */
export function loseRpcs<R extends OutboundRpc = Rpc>(
  probability: number,
  options: RandomLinkOptions = {},
): MonoTypeOperatorFunction<R> {
  assertKnownOptions('loseRpcs', options, knownRandomLinkOptions);
  const { seed } = options;
  const isLost = randomPredicate(probability, seed, purposes.loss);
  return filter((rpc, index) => !isLost(rpc, index));
}

/** Delivers each RPC twice with a probability from 0 to 1. */
export function duplicateRpcs<R extends OutboundRpc = Rpc>(
  probability: number,
  options: RandomLinkOptions = {},
): MonoTypeOperatorFunction<R> {
  assertKnownOptions('duplicateRpcs', options, knownRandomLinkOptions);
  const { seed } = options;
  const isDuplicated = randomPredicate(probability, seed, purposes.duplicate);
  return mergeMap((rpc, index) => (isDuplicated(rpc, index) ? [rpc, rpc] : [rpc]));
}

const knownReorderOptions: KnownOptions<
  RandomLinkOptions & { readonly scheduler?: SchedulerLike | undefined }
> = { seed: true, scheduler: true };

/** Delays each RPC by a random time of up to `withinMs`, so that later RPCs overtake it. */
export function reorderRpcs<R extends OutboundRpc = Rpc>(
  withinMs: number,
  options: RandomLinkOptions & { readonly scheduler?: SchedulerLike | undefined } = {},
): MonoTypeOperatorFunction<R> {
  assertKnownOptions('reorderRpcs', options, knownReorderOptions);
  const { seed, scheduler = asyncScheduler } = options;
  if (!(withinMs >= 0 && withinMs < Number.POSITIVE_INFINITY))
    throw new RangeError(`withinMs: ${withinMs} is not a finite number >= 0`);
  return delayWhen((rpc, index) =>
    timer((drawFor(rpc, index, seed, purposes.delay) / 2 ** 32) * withinMs, scheduler),
  );
}

/**
 * Drops the RPCs between different groups. A server that is in no group is isolated. If given an
 * Observable, uses its latest value. There is no partition until its first value.
 */
export function partitionRpcs<R extends OutboundRpc = Rpc>(
  partition: Partition | Observable<Partition>,
): MonoTypeOperatorFunction<R> {
  return filterByLatest(
    partition,
    [],
    ({ message: { from }, to }, groups) =>
      groups.length === 0 || groups.some((group) => group.includes(from) && group.includes(to)),
  );
}

/** Drops the RPCs from and to one server. An Observable can emit `undefined` to reconnect it. */
export function isolateServer<R extends OutboundRpc = Rpc>(
  server: ServerId | Observable<ServerId | undefined>,
): MonoTypeOperatorFunction<R> {
  return filterByLatest(
    server,
    undefined,
    ({ message: { from }, to }, id) => from !== id && to !== id,
  );
}

function filterByLatest<R, T>(
  setting: T | Observable<T>,
  initial: T,
  passes: (rpc: R, setting: T) => boolean,
): MonoTypeOperatorFunction<R> {
  const setting$ = isObservable(setting) ? setting.pipe(startWith(initial)) : of(setting);
  return (rpcs$) =>
    rpcs$.pipe(
      withLatestFrom(setting$),
      filter(([rpc, latest]) => passes(rpc, latest)),
      map(([rpc]) => rpc),
    );
}

function randomPredicate(
  probability: number,
  seed: number | undefined,
  purpose: number,
): (rpc: OutboundRpc, index: number) => boolean {
  if (!(probability >= 0 && probability <= 1))
    throw new RangeError(`probability: ${probability} is not a number from 0 to 1`);
  return (rpc, index) => isWithinPercent(100 * probability, drawFor(rpc, index, seed, purpose));
}

/** Returns a random 32-bit number for the RPC at position `index` of its link. */
function drawFor(
  rpc: OutboundRpc & Pick<Rpc, 'seed'>,
  index: number,
  seed: number | undefined,
  purpose: number,
): number {
  return draw(seed ?? rpc.seed ?? 0, purpose, textHash(rpc.message.from), textHash(rpc.to), index);
}
