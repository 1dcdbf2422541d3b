/** The interface of load generators, which keep operations in flight and measure their latency. */
import type { OperationKind } from './workload.js';

/** Creates loads in one system's protocol. */
export interface LoadGenerator {
  /** Connects to a server. The load will keep `outstanding` operations in flight. */
  open(port: number, kind: OperationKind, outstanding: number): Promise<Load>;
}

/** Open connections that send one kind of operation to one server. */
export interface Load {
  /**
   * Sends operations until `stop`, and resolves after the last response. Rejects if an operation
   * fails, a connection closes, or nothing is received for `responseTimeoutMs`.
   */
  run(stop: StopCondition): Promise<LoadResult>;
  close(): void;
}

/** When to stop sending: after a duration or a number of operations, or when a promise settles. */
export type StopCondition =
  | { readonly ms: number }
  | { readonly operations: number }
  | { readonly ended: Promise<unknown> };

export interface LoadResult {
  readonly operations: number;
  readonly seconds: number;
  /** CPU time of the generator, user and system. */
  readonly cpuSeconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** A run fails if the server sends nothing for this long. */
export const responseTimeoutMs = 20_000;

/** Runs a load once, and closes it. */
export function runAndClose(load: Load, stop: StopCondition): Promise<LoadResult> {
  return load.run(stop).finally(() => load.close());
}
