/** The request that a shard router carries. */
import type { ShardObjection } from '../../shardable/shardable.js';

/** `M` is a command or query, and `O` is its outcome. */
export interface ShardRequest<M, O> {
  readonly kind: 'execute' | 'query' | 'watch';
  readonly message: M;
  /** The shards that the message accesses. There is at least one. */
  readonly shards: readonly number[];
  readonly done: (outcome: O) => void;
  /** Backpressure: calls `run` when the caller can accept a long response. */
  readonly whenRoom?: ((run: () => void) => void) | undefined;
  /**
   * If set, a redirect calls this function instead of `done`, and the request is not retried. The
   * caller can then split the request. The argument is absent if the routing table has caused the
   * redirect.
   */
  readonly onRedirect?: ((redirect?: ShardObjection) => void) | undefined;
  /** Selects the redirects that go to `onRedirect`. The router retries after all others. */
  readonly shouldSplit?: ((redirect: ShardObjection) => boolean) | undefined;
  /** Overrides the router's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}
