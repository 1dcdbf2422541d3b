/**
 * The hostile benchmark: the worst request of each family, each on three new processes under a
 * memory cap. Its target is that no server dies and no undocumented election takes place.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterLayout } from '../harness/clusterLayout.js';
import { withCluster } from '../harness/processCluster.js';
import { makeBenchFolder } from '../harness/processes.js';
import { formatNumber, type Print, tableLines } from '../table.js';
import { actorCases } from './actorCases.js';
import { memoryCapBytes } from './cappedCluster.js';
import type { HostileCase } from './hostileCase.js';
import type { ProbeReport } from './probe.js';
import { storeCases } from './storeCases.js';

const mebibyte = 1024 * 1024;

interface Measurement extends ProbeReport {
  readonly outcome: string;
  readonly seconds: number;
  readonly electionCount: number;
  /** The last lines of each server's log, which tell why an election took place. */
  readonly logs: string;
}

/** Runs all cases, or only the one with the number `caseNumber`, counted from 1. */
export async function run(print: Print, caseNumber?: number): Promise<boolean> {
  const parent = makeBenchFolder('hostile-');
  const rows: string[][] = [];
  const misses: string[] = [];
  for (const [index, hostileCase] of [...storeCases, ...actorCases].entries()) {
    if (caseNumber !== undefined && caseNumber !== index + 1) continue;
    const { family, name, electionsMax = 0 } = hostileCase;
    try {
      const result = await measure(hostileCase, join(parent, String(index)));
      const { outcome, seconds, blockMs, residentBytes, electionCount, logs } = result;
      const figures = [seconds, blockMs, residentBytes / mebibyte].map(formatNumber);
      rows.push([String(index + 1), family, name, ...figures, String(electionCount), outcome]);
      if (electionCount > electionsMax) misses.push(`${name}: ${electionCount} elections\n${logs}`);
    } catch (error) {
      misses.push(`${name}: ${(error as Error).message}`);
    }
  }
  if (rows.length + misses.length === 0) throw new Error(`There is no case ${caseNumber}.`);
  print(`Three processes of at most ${memoryCapBytes / mebibyte} MiB each, with default timeouts.`);
  const figureNames = ['s', 'longest block ms', 'peak MiB', 'elections'];
  for (const line of tableLines(['', 'family', 'case', ...figureNames, 'outcome'], rows))
    print(line);
  for (const miss of misses) print(`Missed the target: ${miss}`);
  return misses.length === 0;
}

async function measure(hostileCase: HostileCase, folder: string): Promise<Measurement> {
  mkdirSync(folder);
  const cluster = hostileCase.createCluster(folder, await ClusterLayout.reserve(3));
  try {
    return await withCluster(cluster, async () => {
      let [termBefore, startMs] = [0, 0];
      const outcome = await hostileCase.run(cluster, async () => {
        termBefore = (await cluster.waitUntilCaughtUp()).term;
        await cluster.probe();
        startMs = performance.now();
      });
      const { term } = await cluster.waitUntilCaughtUp();
      const seconds = (performance.now() - startMs) / 1_000;
      const report = await cluster.probe();
      return {
        ...report,
        outcome,
        seconds,
        electionCount: term - termBefore,
        logs: cluster.lastLines(),
      };
    });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
