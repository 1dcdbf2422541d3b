/**
 * The search of the client side of replicated actors. Programs use a test cluster while its servers
 * crash, pause and are partitioned. They cover what needs promises. A seed determines a run.
 *
 * Each run uses one of these sets of programs:
 * - `ledgerPrograms.ts`: the interface of `actor`.
 * - `operatorPrograms.ts`: the operator's repairs, and `upgrade`.
 * - `recipePrograms.ts`: the clients of the recipes.
 */
import { serverRandom } from '../../../sim/random.js';
import { createTestCluster } from '../../../testing/createTestCluster.js';
import { faultPhaseMs, type World } from './clientWorld.js';
import { ledgerScenario } from './ledgerPrograms.js';
import { operatorScenario } from './operatorPrograms.js';
import { recipeScenario } from './recipePrograms.js';

const scenarios = [ledgerScenario, operatorScenario, recipeScenario];

async function injectFaults({ cluster, below, sleep }: World): Promise<void> {
  while (cluster.clock.monotonicMs() < faultPhaseMs) {
    await sleep(below(500));
    const id = (below(3) > 0 && cluster.leader()) || `s${1 + below(3)}`;
    const faults = [
      [() => cluster.crash(id), () => cluster.restart(id)],
      [() => cluster.pause(id), () => cluster.resume(id)],
      [
        () => cluster.partition(['s1', 's2', 's3'].filter((other) => other !== id)),
        () => cluster.heal(),
      ],
    ] as const;
    const [begin, end] = faults[below(faults.length)]!;
    begin();
    await sleep(1 + below(600));
    end();
  }
}

/** Plays one run. Returns a description of what went wrong, if anything did. */
export async function playClients(seed: number): Promise<string | undefined> {
  const { stateMachine, programs } = scenarios.at(seed % scenarios.length)!;
  const cluster = createTestCluster({ servers: 3, seed, stateMachine });
  const running = [injectFaults, ...programs].map((program, n) => {
    const random = serverRandom(seed, n);
    return program({
      cluster,
      below: (bound) => random.integer(bound, 'program'),
      sleep: (ms) => new Promise((resolve) => void cluster.clock.schedule(ms, resolve)),
    });
  });
  try {
    await cluster.settled(Promise.all(running), 60_000);
    return undefined;
  } catch (error) {
    return String(error);
  } finally {
    await cluster.stop();
  }
}
