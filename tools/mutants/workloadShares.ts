/** Divides a mutant's time among the workloads that execute it. */

type Counts = ReadonlyMap<string, number>;

const searchOf = (workload: string): string => workload.split('/')[0]!;

/**
 * Returns shares that add up to 1, by the square root of the executions: first among the searches,
 * and then within each. So a search gains nothing from having many workloads.
 */
export function workloadShares(executions: Counts): Counts {
  const totals = new Map<string, number>();
  for (const [name, count] of executions)
    totals.set(searchOf(name), (totals.get(searchOf(name)) ?? 0) + count);
  return new Map(
    [...bySquareRoot(totals)].flatMap(([search, searchShare]) => {
      const own = new Map([...executions].filter(([name]) => searchOf(name) === search));
      return [...bySquareRoot(own)].map(([name, share]) => [name, share * searchShare] as const);
    }),
  );
}

function bySquareRoot(counts: Counts): Counts {
  const total = [...counts.values()].reduce((sum, count) => sum + Math.sqrt(count), 0);
  return new Map([...counts].map(([name, count]) => [name, Math.sqrt(count) / total]));
}
