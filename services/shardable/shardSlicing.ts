/** An optional part of the contract of a sharded state machine. */
import type { Steps } from '../../actors/applying/slicing.js';

/** The hooks through which a sharded machine's long work runs in slices; see `Slicing`. */
export interface ShardSlicing<C, R> {
  /** Whether a command, which may be a transaction command, is large enough to take long. */
  isLarge(command: C): boolean;
  /** Like `Slicing.prepare`, for an entry that advances the time and then applies `commands`. */
  prepare(commands: readonly C[], index: number, at: number): Steps<void> | undefined;
  /** Like `Slicing.prepare`, for an entry that advances the time and then takes `chunks`. */
  prepareTake(chunks: readonly Uint8Array[], index: number, at: number): Steps<void>;
  isLongRead(request: C): boolean;
  /** Captures the current state, and returns the steps that evaluate a long read on it. */
  read(request: C): Steps<R>;
}
