/**
 * Measures the throughput of empty commands on three in-memory servers in one process, with 1, 64,
 * 256 and 1,024 commands outstanding. For comparison, openraft (Rust, M1 Max) publishes 33 k, 912
 * k, 1.81 M and 3.0 M commands per second for the same levels.
 */
import type { Codec, MakeStateMachine } from '../actors/applying/stateMachine.js';
import { type Cluster, createCluster } from '../actors/cluster.js';

const concurrencyLevels = [
  { outstanding: 1, goal: 40_000 },
  { outstanding: 64, goal: 250_000 },
  { outstanding: 256, goal: 500_000 },
  { outstanding: 1_024, goal: 1_000_000 },
];
const levelMs = 2_000;

type Command = Uint8Array;

const emptyBytes = new Uint8Array(0);
const identityCodec: Codec = { encode: (value) => value as Uint8Array, decode: (bytes) => bytes };
const noopStateMachine: MakeStateMachine<Command, Uint8Array> = () => ({
  apply: () => emptyBytes,
  snapshot: () => [],
  restore: () => {},
});

/** Runs and prints the benchmark. Always returns true: its throughput goals are not enforced. */
export async function run(print: (line: string) => void): Promise<boolean> {
  print('Three servers in one process, in memory, empty commands, one core');
  for (const { outstanding, goal } of concurrencyLevels) {
    const cluster = await createCluster({
      servers: 3,
      stateMachine: noopStateMachine,
      codec: identityCodec,
    });
    // Run briefly without using the result, to warm up the JIT compiler.
    await measureRate(cluster, outstanding, levelMs / 4);
    const rate = Math.round(await measureRate(cluster, outstanding, levelMs));
    await cluster.stop();
    const text = rate.toLocaleString('en').padStart(9);
    const level = String(outstanding).padStart(5);
    print(`  ${level} outstanding: ${text} per second (goal ${goal / 1_000} k)`);
  }
  return true;
}

/** Keeps a fixed number of commands in flight for `durationMs`. Returns commands per second. */
async function measureRate(
  cluster: Cluster<Command, Uint8Array>,
  outstanding: number,
  durationMs: number,
): Promise<number> {
  const leader = cluster.leader()!;
  const startMs = performance.now();
  let completedCount = 0;
  const runClient = async (): Promise<void> => {
    while (performance.now() - startMs < durationMs) {
      const proposal = leader.propose(emptyBytes);
      if (!proposal.isLeader) throw new Error('the leader was lost');
      const outcome = await proposal.outcome;
      if (outcome.type !== 'done') throw outcome.error;
      completedCount++;
    }
  };
  await Promise.all(Array.from({ length: outstanding }, runClient));
  return completedCount / ((performance.now() - startMs) / 1_000);
}
