/** A workload of clerks that access shared keys until they are stopped. */
import type { Clerk } from '../../../sim/scenarios/clerks.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { token } from '../../../sim/scenarios/lab/tokens.js';
import type { ShardClerks } from './shardClerks.js';
import type { ShardLab } from './shardLab.js';

/** Pending requests must complete within this time after the workload stops, in ms. */
const settledWithinMs = 20_000;
/** Maximum pause between calls, in ms per clerk. Scaling keeps the total request rate constant. */
const pauseMsPerClerk = 10;

export interface WorkloadOptions {
  /** The number of clerks. */
  readonly count: number;
  readonly keys: readonly string[];
}

/** Starts the workload, and returns the means to stop it. */
export function startWorkload(
  lab: ShardLab,
  clerks: ShardClerks,
  { count, keys }: WorkloadOptions,
) {
  const over = { isOver: false };
  const pauseMs = count * pauseMsPerClerk;
  const working = Array.from({ length: count }, (_, client) =>
    lab.spawn(runClerk(lab, { clerk: clerks.clerk(), client, keys, pauseMs, over })),
  );
  return {
    end: () => {
      over.isOver = true;
      lab.join(working, settledWithinMs);
    },
  };
}

interface ClerkOptions {
  readonly clerk: Clerk;
  readonly client: number;
  readonly keys: readonly string[];
  readonly pauseMs: number;
  readonly over: { readonly isOver: boolean };
}

/** Runs one clerk: 50 % appends, 5 % writes and 45 % reads. */
function* runClerk(lab: ShardLab, { clerk, client, keys, pauseMs, over }: ClerkOptions): Task {
  for (let sequence = 0; !over.isOver; sequence++) {
    const key = keys[lab.draw(keys.length)]!;
    const roll = lab.draw(1_000);
    if (roll < 500) yield* clerk.append(key, token(client, sequence));
    else if (roll < 550) yield* clerk.put(key, token(client, sequence));
    else yield* clerk.get(key);
    yield lab.draw(pauseMs);
  }
}
