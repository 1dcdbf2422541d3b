/** The type of the requests that a `ShardRouter` routes. */
import type { ShardObjection } from '../../shardable/shardable.js';

/** A request to route. `M` is the command or query type, and `O` is the outcome type. */
export interface ShardRequest<M, O> {
  readonly kind: 'execute' | 'query' | 'watch';
  readonly message: M;
  /** The shards that the message accesses. There is at least one. */
  readonly shards: readonly number[];
  readonly done: (outcome: O) => void;
  /** Backpressure: calls `run` when the caller can accept a long response. */
  readonly whenWritable?: ((run: () => void) => void) | undefined;
  /**
   * If set, a redirect calls this function instead of `done`, and the request is not retried. The
   * caller can then split the request. The argument is absent if the router saw in its own routing
   * table that the shards had moved.
   */
  readonly onRedirect?: ((redirect?: ShardObjection) => void) | undefined;
  /** Decides whether a redirect goes to `onRedirect`. If not, the router retries the request. */
  readonly shouldSplit?: ((redirect: ShardObjection) => boolean) | undefined;
  /** Tells `send` to run the command in a session, so that it survives a change of leader. */
  readonly usesSession?: boolean | undefined;
  readonly timeoutMs?: number | undefined;
}
