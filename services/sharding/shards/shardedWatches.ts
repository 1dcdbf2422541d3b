/**
 * The pending watches of a sharded state machine. A watch ends with a redirect when one of its
 * shards starts to migrate or leaves the group, because no later change would reach it here.
 */
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import type { ShardObjection } from '../shardable/shardable.js';

type Watch<Q, A> = NonNullable<StateMachine<never, never, Q, A>['watch']>;

export interface ShardedWatchesOptions<Q, A> {
  readonly watch: Watch<Q, A>;
  readonly redirectFor: (query: Q) => ShardObjection | undefined;
}

interface PendingWatch<Q, A> {
  readonly query: Q;
  readonly answer: (answer: A) => void;
  readonly redirect: (redirect: ShardObjection) => void;
  cancel: () => void;
}

export class ShardedWatches<Q, A> {
  readonly #options: ShardedWatchesOptions<Q, A>;
  readonly #pending = new Set<PendingWatch<Q, A>>();
  /** The watch results that are held back until the current call of `changeOwnership` ends. */
  #deferredAnswers: Map<PendingWatch<Q, A>, A> | undefined;

  constructor(options: ShardedWatchesOptions<Q, A>) {
    this.#options = options;
  }

  /** Starts a watch, and returns its cancel function. Calls at most one of the callbacks, once. */
  add(
    query: Q,
    answer: (answer: A) => void,
    redirect: (redirect: ShardObjection) => void,
  ): () => void {
    const watch: PendingWatch<Q, A> = { query, answer, redirect, cancel: () => {} };
    this.#pending.add(watch);
    try {
      watch.cancel = this.#options.watch(query, (value) => {
        if (this.#deferredAnswers !== undefined) this.#deferredAnswers.set(watch, value);
        else if (this.#pending.delete(watch)) answer(value);
      });
    } catch (error) {
      this.#pending.delete(watch);
      throw error;
    }
    return () => {
      this.#pending.delete(watch);
      watch.cancel();
    };
  }

  /**
   * Runs `change`, which may move shards, and then redirects the watches of shards that are no
   * longer served. Watch results are held back until then, because the machine would report a
   * dropped shard as empty.
   */
  changeOwnership<T>(change: () => T): T {
    if (this.#pending.size === 0) return change();
    const answers = new Map<PendingWatch<Q, A>, A>();
    this.#deferredAnswers = answers;
    try {
      return change();
    } finally {
      this.#deferredAnswers = undefined;
      // Iterate over a copy, because a callback may add watches that this change does not affect.
      const affectedWatches = [...this.#pending];
      for (const watch of affectedWatches) this.#settle(watch, answers);
    }
  }

  #settle(watch: PendingWatch<Q, A>, answers: ReadonlyMap<PendingWatch<Q, A>, A>): void {
    const redirect = this.#options.redirectFor(watch.query);
    if ((redirect === undefined && !answers.has(watch)) || !this.#pending.delete(watch)) return;
    watch.cancel();
    if (redirect === undefined) watch.answer(answers.get(watch) as A);
    else watch.redirect(redirect);
  }
}
