/** The interface of a system under test, and what the systems share. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { sleep } from '../../../cli/polling.js';
import type { Turn, TurnstileContext } from '../charts.js';

export interface System {
  readonly processes: readonly ManagedProcess[];
  /** Sends an event to a turnstile. Only raftchart uses `id` and `isIndexed`. */
  send(key: string, event: Turn, id?: string, isIndexed?: boolean): Promise<TurnstileContext>;
  read(key: string, isIndexed?: boolean): Promise<TurnstileContext>;
  /** Runs a workflow, and resolves with its output. */
  runWorkflow(key: string): Promise<number>;
  countFinishedWorkflows(): Promise<number>;
  /** Ends all processes as a crash would. */
  kill(): Promise<unknown>;
}

export const thisCheckout = fileURLToPath(new URL('../../../..', import.meta.url));

/** The folder of the rivals' packages, which the ordinary `npm ci` does not install. */
export const rivalsFolder = 'bench/instances/rivals';
export const requireRival = createRequire(join(thisCheckout, rivalsFolder, 'package.json'));

/** Returns the path of a rival's module or file, or undefined if it is not installed. */
export function findRival(name: string): string | undefined {
  try {
    return requireRival.resolve(name);
  } catch {
    return undefined;
  }
}

/** Returns ports that lead to `ports`, with a delay in each direction. */
export async function delayedPorts(
  ports: readonly number[],
  delayMs = 0,
): Promise<readonly number[]> {
  if (delayMs === 0) return ports;
  const relay = fork(
    new URL('delayRelayMain.js', import.meta.url),
    [delayMs, ...ports].map(String),
  );
  const [response] = await Promise.race([once(relay, 'message'), once(relay, 'exit')]);
  if (!Array.isArray(response)) throw new Error('the relay has exited');
  return response;
}

export function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

/** Repeats `attempt` until it succeeds. Rejects after two minutes, or if a process has exited. */
export async function untilSuccess<T>(
  processes: readonly ManagedProcess[],
  attempt: () => Promise<T>,
  pauseMs = 100,
): Promise<T> {
  for (const endMs = Date.now() + 120_000; ; await sleep(pauseMs)) {
    try {
      return await attempt();
    } catch (error) {
      for (const child of processes) child.assertRunning();
      if (Date.now() > endMs) throw error;
    }
  }
}
