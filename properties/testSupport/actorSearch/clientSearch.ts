/**
 * The search of replicated actors through their public interface. Programs use a test cluster while
 * its servers crash, pause, take snapshots and are partitioned. A seed determines a run.
 *
 * Each run draws one scenario with its options, and `replicaAudit.ts` checks every server:
 * - `ledgerPrograms.ts`: concurrent calls, watchers and their listeners.
 * - `operatorPrograms.ts`: the operator's repairs during an upgrade.
 * - `recipePrograms.ts`: the clients of the recipes.
 * - `chartPrograms.ts`: random charts beside plain XState, through an upgrade.
 * - `nodeValuePrograms.ts`: odd and large values, and the time of a step.
 * - `accountPrograms.ts`: random calls, messages, repairs and queries beside a model.
 * - `limitPrograms.ts`: each limit at its boundary, and full memory.
 * - `timeoutPrograms.ts`: steps that time out, also at earlier feature levels.
 * - `idPrograms.ts`: the retention of ids, on servers with different options and memory.
 * - `memoryPrograms.ts`: workflows that must end although they have filled the memory.
 * - `activityPrograms.ts`: the options of activities, on leaders and on workers.
 * - `workerPrograms.ts`: workers that are dead, killed, poisoned or full.
 * - `deployPrograms.ts`: edits of charts that fit or do not, with and without a version.
 * - `webPrograms.ts`: browsers on an unreliable network, and the access rules.
 * - `leasePrograms.ts`: holders of locks, items and jobs that work long or are cut off.
 * - `../patternSearch/progressPrograms.ts`: streams with checkpoints, and limits for each key.
 * - `inputPrograms.ts`: invalid options, commands and snapshots.
 * - `../patternSearch/replyPrograms.ts`: replies, and calls that must not create their instance.
 * - `../patternSearch/erasurePrograms.ts`: an erasure, and a search of the disks.
 * - `../patternSearch/patchPrograms.ts`: slow watchers of a long state.
 * - `../patternSearch/refactoringPrograms.ts`: a deploy that reorders and moves running logic.
 * - `../patternSearch/effectPrograms.ts`: callbacks, plain actions and bursts of progress.
 * - `../patternSearch/mailPrograms.ts`: messages that return to children, or wait for an inbox.
 * - `../patternSearch/nodeBurstPrograms.ts`: calls with different options that share an entry.
 * - `../patternSearch/tabPrograms.ts`: the tabs of a browser, with and without Web Locks.
 *
 * Half of the runs have no faults. An election, a late call or a repeated activity is a violation
 * unless a fault near it explains it.
 */

import type { LogAhead } from '../../../actors/applying/logAhead.js';
import type { MakeStateMachine } from '../../../actors/applying/stateMachine.js';
import { createTestCluster } from '../../../testing/createTestCluster.js';
import { LawBrokenInTest } from '../../../testing/virtualTimeDriver.js';
import { effectScenario } from '../patternSearch/effectPrograms.js';
import { erasureScenario } from '../patternSearch/erasurePrograms.js';
import { mailScenario } from '../patternSearch/mailPrograms.js';
import { burstScenario } from '../patternSearch/nodeBurstPrograms.js';
import { patchScenario } from '../patternSearch/patchPrograms.js';
import { streamScenario, tenantScenario } from '../patternSearch/progressPrograms.js';
import { refactoringScenario } from '../patternSearch/refactoringPrograms.js';
import { replyScenario } from '../patternSearch/replyPrograms.js';
import { tabScenario } from '../patternSearch/tabPrograms.js';
import { Dice } from '../runs/dice.js';
import { leadChecked } from '../runs/formerLeaders.js';
import { assertNothingLingers } from '../runs/nodeLeftovers.js';
import { accountScenario } from './accountPrograms.js';
import { activityScenario } from './activityPrograms.js';
import { chartScenario } from './chartPrograms.js';
import {
  type ClientScenario,
  FaultTimes,
  faultPhaseMs,
  patientConnection,
  Violated,
  type World,
} from './clientWorld.js';
import { deployScenario } from './deployPrograms.js';
import { idScenario } from './idPrograms.js';
import { inputScenario } from './inputPrograms.js';
import { leaseScenario } from './leasePrograms.js';
import { ledgerScenario } from './ledgerPrograms.js';
import { drawBudgets, overrideLimits } from './limitOverrides.js';
import { batchScenario, limitScenario, stepLimitScenario } from './limitPrograms.js';
import { memoryScenario } from './memoryPrograms.js';
import { valueScenario } from './nodeValuePrograms.js';
import { operatorScenario } from './operatorPrograms.js';
import { recipeScenario } from './recipePrograms.js';
import { ReplicaAudit } from './replicaAudit.js';
import { timeoutScenario } from './timeoutPrograms.js';
import { webScenario } from './webPrograms.js';
import { workerScenario } from './workerPrograms.js';

/** Consecutive seeds take the scenarios in turn. */
export const clientScenarios: readonly ((dice: Dice) => ClientScenario)[] = [
  ledgerScenario,
  operatorScenario,
  recipeScenario,
  chartScenario,
  valueScenario,
  accountScenario,
  limitScenario,
  activityScenario,
  deployScenario,
  webScenario,
  leaseScenario,
  inputScenario,
  memoryScenario,
  workerScenario,
  idScenario,
  streamScenario,
  tenantScenario,
  patchScenario,
  erasureScenario,
  // These have the most variants.
  chartScenario,
  accountScenario,
  limitScenario,
  activityScenario,
  deployScenario,
  chartScenario,
  deployScenario,
  memoryScenario,
  replyScenario,
  batchScenario,
  timeoutScenario,
  stepLimitScenario,
  refactoringScenario,
  effectScenario,
  mailScenario,
  burstScenario,
  tabScenario,
];

async function injectFaults({ cluster, below, sleep, faults, handOver }: World): Promise<void> {
  while (cluster.clock.monotonicMs() < faultPhaseMs) {
    await sleep(below(500));
    const id = (below(3) > 0 && cluster.leader()) || `s${1 + below(3)}`;
    const others = ['s1', 's2', 's3'].filter((other) => other !== id);
    const kinds = [
      [() => cluster.crash(id), () => cluster.restart(id)],
      [() => cluster.pause(id), () => cluster.resume(id)],
      [() => cluster.partition(others), () => cluster.heal()],
      [() => handOver(others[0]!), () => {}],
    ] as const;
    const [[begin, end], durationMs] = [kinds[below(kinds.length)]!, 1 + below(600)];
    faults.add(durationMs);
    begin();
    await sleep(durationMs);
    end();
  }
}

/** Returns the function that restores the global variables. */
function overrideGlobals(globals: object = {}): () => void {
  const saved = Object.keys(globals).map(
    (name) => [name, Object.getOwnPropertyDescriptor(globalThis, name)] as const,
  );
  Object.defineProperties(globalThis, Object.getOwnPropertyDescriptors(globals));
  return () => {
    for (const [name, descriptor] of saved) {
      if (descriptor === undefined) Reflect.deleteProperty(globalThis, name);
      else Object.defineProperty(globalThis, name, descriptor);
    }
  };
}

/** Plays one run. After a violation, returns the invariant's name, a colon and the details. */
export async function playClients(
  seed: number,
  drawScenario = clientScenarios.at(seed % clientScenarios.length)!,
): Promise<string | undefined> {
  const dice = new Dice(seed);
  const scenario = drawScenario(dice);
  const hasFaults = scenario.servers === undefined && dice.oneIn(2);
  const { servers: count = hasFaults ? 3 : 2 } = scenario;
  const snapshotInterval = dice.pick([20, 60, Number.POSITIVE_INFINITY]);
  const audit = new ReplicaAudit(seed, 12);
  const servers: World['servers'] = new Map();
  const logs = new Map<string | undefined, LogAhead<unknown>>();
  let failure: Error | undefined;
  const fail = (error: Error): void => void (failure ??= error);
  const stateMachine: MakeStateMachine<any, any, any, any> = (id, surroundings) => {
    const machine = scenario.stateMachine(id, surroundings);
    const audited = audit.wrap(machine);
    servers.set(id, machine as never);
    return {
      ...audited,
      lookAhead(log) {
        logs.set(id, log);
        const admit = audited.lookAhead!(log);
        return (index) => {
          audit.compare(machine, `entry ${index - 1}`);
          return admit(index);
        };
      },
      lead(context) {
        if (faults.hasBegun && !faults.explain(cluster.clock.monotonicMs()))
          fail(new Violated('Elections Need a Cause', `${id} leads term ${context.term}`));
        return leadChecked(context, (it) => machine.lead!(it), fail);
      },
      snapshotNeed: (index) =>
        machine.snapshotNeed!(index) ??
        (logs.get(id)!.commitIndex() > index + snapshotInterval ? 'due' : undefined),
    };
  };
  const faults: FaultTimes = new FaultTimes(() => cluster.clock.monotonicMs());
  const cluster = createTestCluster({ servers: count, seed, stateMachine });
  const sleep: World['sleep'] = (ms) =>
    new Promise((resolve) => void cluster.clock.schedule(ms, resolve));
  const handOver = (to: string): void => {
    faults.add(0);
    logs.get(cluster.leader())?.handOver(to);
  };
  const shared = {
    cluster,
    connection: patientConnection(cluster),
    servers,
    faults,
    hasFaults,
    sleep,
    handOver,
    fail,
  };
  const programs = Object.entries({ ...scenario.programs, ...(hasFaults && { injectFaults }) });
  const restoreLimits = overrideLimits({ ...drawBudgets(dice), ...scenario.limits });
  const restoreGlobals = overrideGlobals(scenario.globals);
  const running = new Set(programs.map(([law]) => law));
  try {
    // With faults, calls also arrive before the first election.
    if (hasFaults) faults.add(0);
    else await cluster.settled(cluster.query({ inspect: 'workers' }).then(() => sleep(20)));
    faults.hasBegun = true;
    for (const [law, program] of programs) {
      const own = new Dice(dice.between(0, 2 ** 30));
      program({ ...shared, dice: own, below: (bound) => own.between(0, bound - 1) }).then(
        () => running.delete(law),
        (error) => fail(error instanceof Violated ? error : new Violated(law, String(error))),
      );
    }
    await cluster.eventually(() => running.size === 0 || failure || audit.violations.size, 60_000);
    if (running.size === 0)
      await cluster.settled(
        assertNothingLingers(cluster.clock, () => [...servers.values()]).catch(fail),
        60_000,
      );
  } catch (error) {
    const [law = 'Progress'] = running;
    fail(error instanceof LawBrokenInTest ? error : new Violated(law, String(error)));
  }
  const result = [...audit.violations][0]?.join(': ') ?? failure?.message;
  restoreLimits();
  restoreGlobals();
  await cluster.stop();
  return result;
}
