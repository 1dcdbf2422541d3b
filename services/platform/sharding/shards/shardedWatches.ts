/**
 * The pending watches of a sharded state machine. A watch ends with a redirect when one of its
 * shards starts to migrate or leaves the group, because no later change would reach it here.
 */
import type { StateMachine } from '../../../../actors/applying/stateMachine.js';
import { finalVersion, VersionedWatches } from '../../../../actors/applying/versionedWatches.js';
import { escapeRedirect, type ShardObjection } from '../shardable/shardable.js';

type Watch<Q, A> = NonNullable<StateMachine<never, never, Q, A>['watch']>;

export interface ShardedWatchesOptions<Q, A> {
  readonly watch: Watch<Q, A>;
  readonly redirectFor: (query: Q) => ShardObjection | undefined;
}

export class ShardedWatches<Q, A> {
  readonly #options: ShardedWatchesOptions<Q, A>;
  /** Waits for the last change of each query in this group, which is the move of its shards. */
  readonly #moves = new VersionedWatches<Q, ShardObjection>();
  /** The machine's responses that are held back until the call of `changeOwnership` ends. */
  #heldResponses: (() => void)[] | undefined;

  constructor(options: ShardedWatchesOptions<Q, A>) {
    this.#options = options;
  }

  /** Starts a watch, and returns its cancel function. Calls at most one of the callbacks, once. */
  add(
    query: Q,
    answer: (answer: A) => void,
    fail: (error: Error) => void,
    redirect: (redirect: ShardObjection) => void,
  ): () => void {
    let isPending = true;
    let cancelInner = (): void => {};
    const cancel = (): void => {
      isPending = false;
      cancelRedirect();
      cancelInner();
    };
    const end = <T>(respond: (value: T) => void, value: T): void => {
      if (this.#heldResponses !== undefined) this.#heldResponses.push(() => end(respond, value));
      else if (isPending) {
        cancel();
        respond(value);
      }
    };
    const cancelRedirect = this.#moves.wait(query, 0, (target) => end(redirect, target));
    try {
      cancelInner = this.#options.watch(
        query,
        (value) => end(answer, value),
        (error) => end(fail, escapeRedirect(error) as Error),
      );
    } catch (error) {
      cancel();
      throw escapeRedirect(error);
    }
    return cancel;
  }

  /**
   * Runs `change`, which may move shards, and then redirects the watches of shards that are no
   * longer served. Watch results are held back until then, because the machine would report a
   * dropped shard as empty.
   */
  changeOwnership<T>(change: () => T): T {
    const heldResponses: (() => void)[] = [];
    this.#heldResponses = heldResponses;
    try {
      return change();
    } finally {
      this.#heldResponses = undefined;
      for (const query of this.#moves.topics()) {
        const redirect = this.#options.redirectFor(query);
        if (redirect !== undefined) this.#moves.publish(query, finalVersion, redirect);
      }
      for (const respond of heldResponses) respond();
    }
  }
}
