/**
 * Evaluates an alert rule, unchanged, on two real scrapes. `promtool` sees the condition persist
 * for half an hour: each gauge keeps its second value, and each counter repeats its increase every
 * minute. A forecast gets four hours, in which the gauge that it extends repeats its increase too.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parse } from 'yaml';
import { ManagedProcess } from '../../cli/managedProcess.js';
import { deployText } from './deployFiles.fixture.js';

interface Rule {
  readonly alert: string;
  readonly expr: string;
}

export const rules: readonly Rule[] = parse(deployText('alerts.yaml')).groups.flatMap(
  (group: { readonly rules: readonly Rule[] }) => group.rules,
);

/** The value of each series. */
export type Scrape = ReadonlyMap<string, number>;

/** Timestamps become relative to `nowMs`, because the time of `promtool` starts at 0. */
export async function scrape(addresses: readonly string[], nowMs: number): Promise<Scrape> {
  const series = new Map<string, number>();
  for (const address of addresses) {
    const target = `job="raftchart",instance="${address}"`;
    const text = await fetch(`http://${address}/metrics`)
      .then((response) => (response.ok ? response.text() : ''))
      .catch(() => '');
    series.set(`up{${target}}`, Number(text !== ''));
    for (const [, name, labels = '', value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gmu)) {
      const origin = name!.endsWith('_timestamp_seconds') ? Math.floor(nowMs / 1_000) : 0;
      series.set(`${name}{${target},${labels}}`, Number(value) - origin);
    }
  }
  return series;
}

const minutesOf = ({ expr }: Rule): number => (expr.includes('deriv(') ? 240 : 30);

function valuesOf(rule: Rule, series: string, first?: number, second?: number): string {
  if (second === undefined) return `${first} stale`;
  const name = series.split('{')[0]!;
  const isGrowing = /_(?:total|bucket|index)$/u.test(name) || rule.expr.includes(`deriv(${name}[`);
  if (!isGrowing) return `${first ?? '_'} ${second}x${minutesOf(rule)}`;
  return `${first ?? 0}+${Math.max(0, second - (first ?? 0))}x${minutesOf(rule)}`;
}

/** The failure for each input so far, or ''. Polls often repeat an input. */
const failures = new Map<string, string>();

/** Rejects unless the alert fires, or is quiet, as expected. */
export async function expectAlert(
  alert: string,
  isFiring: boolean,
  before: Scrape,
  after: Scrape,
): Promise<void> {
  const rule = rules.find((it) => it.alert === alert)!;
  const words = new Set(rule.expr.match(/\w+/gu));
  const input = [...new Set([...before.keys(), ...after.keys()])]
    .filter((series) => words.has(series.split('{')[0]!))
    .map((series) => ({
      series,
      values: valuesOf(rule, series, before.get(series), after.get(series)),
    }));
  const check = {
    expr: `group(ALERTS{alertname="${alert}",alertstate="firing"})`,
    eval_time: `${minutesOf(rule)}m`,
    exp_samples: isFiring ? [{ labels: '{}', value: 1 }] : [],
  };
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: [check] }];
  const text = JSON.stringify({ rule_files: ['rules.json'], tests });
  if (!failures.has(text)) failures.set(text, await runPromtool(rule, text));
  if (failures.get(text) === '') return;
  const lines = input.map(({ series, values }) => `${series} ${values}`);
  throw new Error([failures.get(text), ...lines].join('\n'));
}

/** Runs a test whose rule file is `rules.json`. Returns its failure, or ''. */
export async function runPromtool(rule: Rule, test: string): Promise<string> {
  const cwd = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
  const groups = [{ name: 'raftchart', rules: [rule] }];
  writeFileSync(path.join(cwd, 'rules.json'), JSON.stringify({ groups }));
  writeFileSync(path.join(cwd, 'test.json'), test);
  const promtool = new ManagedProcess(['promtool', 'test', 'rules', 'test.json'], { cwd });
  const status = await promtool.ended;
  rmSync(cwd, { recursive: true });
  return status === 0 ? '' : `promtool ended with ${status}: ${promtool.output()}`;
}
