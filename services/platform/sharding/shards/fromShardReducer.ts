/** Builds a shardable state machine from a per-shard state and a reducer. */
import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { Shardable } from '../shardable/shardable.js';

export interface ShardReducer<S, C, R> {
  /** The number of shards, which never changes. */
  readonly shardCount: number;
  /** Returns a command's shard. A query, or a command that is a number, is its own shard. */
  shardOf(command: C): number;
  /** The initial state of every shard. Must be JSON-serializable, and is never mutated. */
  readonly initial: S;
  /**
   * Returns the shard's next state and the command's result. Must not mutate its arguments. A state
   * of null or undefined resets the shard to `initial`.
   */
  apply(state: S, command: C): { state: S; result: R };
  /**
   * Checks a command's precondition in a transaction. Return a result to abort the transaction, or
   * undefined to allow the command.
   */
  refuses?(state: S, command: C): R | undefined;
}

/** Returns a factory of state machines for `sharded`. A query returns a shard's whole state. */
export function fromShardReducer<S, C, R>(
  reducer: ShardReducer<S, C, R>,
): () => Shardable<C, R, number, S> {
  const { shardCount, initial } = reducer;
  return () => {
    let states = new Map<number, S>();
    const stateOf = (shard: number) => states.get(shard) ?? initial;
    const shardOf = (request: C | number) =>
      typeof request === 'number' ? request : reducer.shardOf(request);
    return {
      shardCount,
      shardsOf: (request) => [shardOf(request)],
      apply(command) {
        const shard = shardOf(command);
        const { state, result } = reducer.apply(stateOf(shard), command);
        states.set(shard, state);
        return result;
      },
      refuses: (command) => reducer.refuses?.(stateOf(shardOf(command)), command),
      query: stateOf,
      // Each chunk holds the state of exactly one shard.
      give({ first, last }, from) {
        const shard = from?.length === undefined ? first : (jsonCodec.decode(from) as number);
        const chunk = jsonCodec.encode([...states].filter(([candidate]) => candidate === shard));
        return shard === last
          ? { piece: chunk }
          : { piece: chunk, next: jsonCodec.encode(shard + 1) };
      },
      take(chunk) {
        for (const [shard, state] of jsonCodec.decode(chunk) as [number, S][]) {
          states.set(shard, state);
        }
      },
      drop({ first, last }) {
        for (const shard of states.keys()) {
          if (first <= shard && shard <= last) states.delete(shard);
        }
      },
      // Sorted, so that equal states have equal bytes, which keeps the check of a history small.
      snapshot: () => [jsonCodec.encode([...states].sort(([a], [b]) => a - b))],
      restore(chunks) {
        const bytes = Uint8Array.from([...chunks].flatMap((chunk) => [...chunk]));
        states = new Map(jsonCodec.decode(bytes) as [number, S][]);
      },
    };
  };
}
