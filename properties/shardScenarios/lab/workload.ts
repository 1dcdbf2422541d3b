/** A workload of clerks that access shared keys until they are stopped. */
import type { Clerk } from '../../../sim/scenarios/clerks.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { token } from '../../../sim/scenarios/lab/tokens.js';
import type { ShardClerks } from './shardClerks.js';
import type { ShardLab } from './shardLab.js';

/** Pending requests must complete within this time after the workload stops, in ms. */
export const settledWithinMs = 20_000;
/** Maximum pause between calls, in ms per clerk. Scaling keeps the total request rate constant. */
const pauseMsPerClerk = 10;

export interface WorkloadOptions {
  /** The number of clerks. */
  readonly count: number;
  readonly keys: readonly string[];
}

/** Starts the workload, and returns the means to stop it. */
export function startWorkload(lab: ShardLab, clerks: ShardClerks, options: WorkloadOptions) {
  const { count, keys } = options;
  let isOver = false;
  /** Runs one clerk: 50 % appends, 5 % writes and 45 % reads. */
  function* runClerk(clerk: Clerk, client: number): Task {
    for (let sequence = 0; !isOver; sequence++) {
      const key = keys[lab.draw(keys.length)]!;
      const roll = lab.draw(1_000);
      if (roll < 500) yield* clerk.append(key, token(client, sequence));
      else if (roll < 550) yield* clerk.put(key, token(client, sequence));
      else yield* clerk.get(key);
      yield lab.draw(count * pauseMsPerClerk);
    }
  }
  const working = Array.from({ length: count }, (_, i) => lab.spawn(runClerk(clerks.clerk(), i)));
  return {
    end: () => {
      isOver = true;
      lab.join(working, settledWithinMs);
    },
  };
}
