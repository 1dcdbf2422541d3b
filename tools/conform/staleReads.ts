/**
 * Finds a stale read in a trace whose lines are in the order of real time. The rules of one server
 * cannot show that a read under a lease is fresh, because they have no clocks.
 */
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';

interface StaleRead {
  readonly line: TraceLine;
  readonly problem: string;
  readonly allowed: string;
}

export function findStaleRead(lines: readonly TraceLine[]): StaleRead | undefined {
  const commitIndexes = new Map<string, number>();
  /** For each read, the highest index that any server had committed when it arrived. */
  const floors = new Map<string, number>();
  for (const line of lines) {
    if (line.type !== 'step') continue;
    const { cluster, server, event, argument, state, confirmedReads } = line;
    const commitIndex = commitIndexes.get(cluster) ?? 0;
    if (event === 'ReadRequest') floors.set(`${cluster} ${server} ${argument}`, commitIndex);
    for (const { read, index } of confirmedReads) {
      const floor = floors.get(`${cluster} ${server} ${read}`)!;
      if (index >= floor) continue;
      const problem = `the read at index ${index} is stale: ${floor} was committed before it began`;
      return { line, problem, allowed: `a read at index ${floor} or later` };
    }
    commitIndexes.set(cluster, Math.max(commitIndex, state.commitIndex));
  }
  return undefined;
}
