/** Evaluates the alert that predicts a memory full of ids, on models of loads that last weeks. */
import { expect, it } from 'vitest';
import { needs } from '../../testSupport/programs.js';
import { rules, runPromtool } from './prometheus.fixture.js';

/** Sizes are in percent of the memory limit, and times in days. */
interface Load {
  /** The ids that each group gets in a day, at a given time. Before day 0, nothing is scraped. */
  readonly rate: (day: number) => number;
  readonly keptDays?: number;
  readonly groups?: number;
  /** When the process restarts. It is down for one scrape, and has no data at the next. */
  readonly restartDay?: number;
}

const rule = rules.find(({ alert }) => alert === 'RaftchartIdsWillFillMemory')!;
const stepsPerDay = 96;
const stepCount = 21 * stepsPerDay;
const instancesSize = 10;

/** Returns the size of one group's ids at each scrape. */
function idSizesOf({ rate, keptDays = 7 }: Load): number[] {
  const sizes = Array.from({ length: stepCount }, () => 0);
  for (const step of sizes.keys())
    for (let age = 1; age <= keptDays * stepsPerDay; age++)
      sizes[step]! += rate((step - age) / stepsPerDay) / stepsPerDay;
  return sizes;
}

const usedSizesOf = (load: Load): number[] =>
  idSizesOf(load).map((size) => instancesSize + size * (load.groups ?? 1));

function seriesOf(load: Load): readonly object[] {
  const { groups = 1, keptDays = 7, restartDay = Number.NaN } = load;
  const restart = restartDay * stepsPerDay;
  const series = (name: string, group: number, valueAt: (step: number) => number) => ({
    series: `raftchart_${name}{instance="a",group="${group}"}`,
    values: Array.from({ length: stepCount }, (_, step) =>
      step === restart ? 'stale' : Math.round(valueAt(step)),
    ).join(' '),
  });
  const bytesAt = (sizes: number[]) => (step: number) =>
    step === restart + 1 ? 0 : 1e7 * sizes[step]!;
  return [
    series('data_memory_limit_bytes', 0, () => 1e9),
    series('data_memory_bytes', 0, bytesAt(usedSizesOf(load))),
    ...Array.from({ length: groups }, (_, group) => [
      series('event_id_bytes', group, bytesAt(idSizesOf(load))),
      series('event_id_retention_seconds', group, () => keptDays * 86_400),
    ]).flat(),
  ];
}

/** Checks whether the alert has fired at any time up to each of these steps. */
async function expectFired(load: Load, checks: readonly [step: number, hasFired: boolean][]) {
  const promql_expr_test = checks.map(([step, hasFired]) => ({
    expr: 'group(count_over_time(ALERTS{alertstate="firing"}[30d]))',
    eval_time: `${15 * step}m`,
    exp_samples: hasFired ? [{ labels: '{}', value: 1 }] : [],
  }));
  const tests = [{ interval: '15m', input_series: seriesOf(load), promql_expr_test }];
  const file = { rule_files: ['rules.json'], evaluation_interval: '15m', tests };
  expect(await runPromtool(rule, JSON.stringify(file))).toBe('');
}

const changing = (before: number, after: number) => (day: number) => (day < 2 ? before : after);
const inOfficeHours = (day: number): boolean => day >= 0 && day % 1 < 1 / 3;

const fitting: Readonly<Record<string, Load>> = {
  'a steady load': { rate: () => 12 },
  'the first week of a load that just fits': { rate: changing(0, 12) },
  'a higher load that just fits': { rate: changing(6, 12) },
  'the first day of a retention of one day': { rate: changing(0, 70), keptDays: 1 },
  'a load with a daily peak': { rate: (day) => (inOfficeHours(day) ? 30 : 0) },
  'a burst of an hour': { rate: (day) => (day >= 2 && day < 2 + 1 / 24 ? 1_000 : 5) },
  'a restart': { rate: () => 12, restartDay: 2 },
  'a restart in the first week': { rate: changing(0, 12), restartDay: 8 },
  'three groups that fit together': { rate: changing(0, 4), groups: 3 },
};

for (const [name, load] of Object.entries(fitting))
  it(`the alert is quiet for ${name}`, needs('promtool'), async () => {
    expect(Math.max(...usedSizesOf(load))).toBeLessThan(100);
    await expectFired(load, [[11 * stepsPerDay, false]]);
  });

const filling: Readonly<Record<string, Load>> = {
  'a new load': { rate: changing(0, 30) },
  'a load that is slightly too high': { rate: changing(0, 14) },
  'a load that has doubled': { rate: changing(9, 18) },
  'a load that rises for weeks': { rate: (day) => 5 + Math.max(0, day) * 0.6 },
  'a load that continues after a restart': { rate: changing(0, 20), restartDay: 3 },
  'three groups that would each fit alone': { rate: changing(0, 6), groups: 3 },
};

for (const [name, load] of Object.entries(filling))
  it(`the alert fires a day ahead for ${name}`, needs('promtool'), async () => {
    const fullStep = usedSizesOf(load).findIndex((size) => size >= 100);
    await expectFired(load, [
      [fullStep - 1.5 * stepsPerDay, false],
      // The margin of an hour allows for the intervals of the scrapes.
      [fullStep - stepsPerDay + 4, true],
    ]);
  });
