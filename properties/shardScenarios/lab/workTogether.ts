/** A workload of clerks that access shared keys until they are stopped. */
import type { Clerk } from '../../../sim/scenarios/clerks.js';
import type { Task } from '../../../sim/scenarios/lab/task.js';
import { token } from '../../../sim/scenarios/lab/tokens.js';
import type { ShardClerks } from './shardClerks.js';
import type { ShardLab } from './shardLab.js';

/** Pending requests must complete within this time after the workload stops, in ms. */
const settledWithinMs = 20_000;
/**
 * The maximum pause between a clerk's calls, in ms per clerk. It grows with the number of clerks,
 * which keeps the cost of a simulated second constant.
 */
const restMsEach = 10;

export interface Work {
  /** The number of clerks. */
  readonly count: number;
  readonly keys: readonly string[];
}

/** Starts the workload, and returns the means to stop it. */
export function workTogether(lab: ShardLab, clerks: ShardClerks, { count, keys }: Work) {
  const over = { isOver: false };
  const restMs = count * restMsEach;
  const working = Array.from({ length: count }, (_, client) =>
    lab.spawn(work(lab, { clerk: clerks.clerk(), client, keys, restMs, over })),
  );
  return {
    end: () => {
      over.isOver = true;
      lab.join(working, settledWithinMs);
    },
  };
}

interface Worker {
  readonly clerk: Clerk;
  readonly client: number;
  readonly keys: readonly string[];
  readonly restMs: number;
  readonly over: { readonly isOver: boolean };
}

/** Runs one clerk: 50 % appends, 5 % writes and 45 % reads. */
function* work(lab: ShardLab, { clerk, client, keys, restMs, over }: Worker): Task {
  for (let number = 0; !over.isOver; number++) {
    const key = keys[lab.draw(keys.length)]!;
    const drawn = lab.draw(1_000);
    if (drawn < 500) yield* clerk.append(key, token(client, number));
    else if (drawn < 550) yield* clerk.put(key, token(client, number));
    else yield* clerk.get(key);
    yield lab.draw(restMs);
  }
}
