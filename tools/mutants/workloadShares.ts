/** Divides a mutant's time among the workloads that execute it. */

type Counts = ReadonlyMap<string, number>;

const searchOf = (workload: string): string => workload.split('/')[0]!;

/** Workloads of components execute a branch so often that they would crowd out whole runs. */
const componentsShare = 0.25;

/** Returns shares that add up to 1. */
export function workloadShares(executions: Counts): Counts {
  const components = new Map([...executions].filter(([name]) => searchOf(name) === 'components'));
  const others = new Map([...executions].filter(([name]) => !components.has(name)));
  if (components.size === 0 || others.size === 0) return bySearch(executions);
  return new Map([
    ...scaled(bySquareRoot(components), componentsShare),
    ...scaled(bySearch(others), 1 - componentsShare),
  ]);
}

function scaled(shares: Counts, factor: number): (readonly [string, number])[] {
  return [...shares].map(([name, share]) => [name, share * factor]);
}

/**
 * Divides by the square root of the executions: first among the searches, and then within each. So
 * a search gains nothing from having many workloads.
 */
function bySearch(executions: Counts): Counts {
  const totals = new Map<string, number>();
  for (const [name, count] of executions)
    totals.set(searchOf(name), (totals.get(searchOf(name)) ?? 0) + count);
  return new Map(
    [...bySquareRoot(totals)].flatMap(([search, searchShare]) => {
      const own = new Map([...executions].filter(([name]) => searchOf(name) === search));
      return scaled(bySquareRoot(own), searchShare);
    }),
  );
}

function bySquareRoot(counts: Counts): Counts {
  const total = [...counts.values()].reduce((sum, count) => sum + Math.sqrt(count), 0);
  return new Map([...counts].map(([name, count]) => [name, Math.sqrt(count) / total]));
}
