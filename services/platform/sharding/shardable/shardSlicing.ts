/** Optional hooks that let a sharded state machine split long operations into time slices. */
import type { Steps } from '../../../../actors/applying/slicing.js';

/** Hooks that split a sharded machine's long operations into time slices; see `Slicing`. */
export interface ShardSlicing<C, R> {
  /** Whether a log entry may take long, so that it is worth decoding in advance. */
  isLarge(command: C): boolean;
  /** Whether `refuses` runs this command, so that a transaction's prepare entry may take long. */
  votesByRunning?(command: C): boolean;
  /**
   * Returns incremental steps that precompute the result of the log entry at `index`, which applies
   * `commands` at the time `at`. See `Slicing.prepare`.
   */
  prepare(commands: readonly C[], index: number, at: number): Steps<void> | undefined;
  /** Like `prepare`, but for a log entry that imports chunks of shard data. */
  prepareTake(chunks: readonly Uint8Array[], index: number, at: number): Steps<void>;
  isLongRead(request: C): boolean;
  /** Captures the current state, and returns incremental steps that run a long read on it. */
  read(request: C): Steps<R>;
}
