import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { manyRuns, requiredSituations } from '../../properties/laws/requiredSituations.js';
import { slow } from '../../testSupport/sampling.js';
import { CliError } from '../cliError.js';
import { merge } from './merge.js';
import { type CampaignScope, scopeOf } from './runBatchOptions.js';
import type { CampaignResult } from './simulationReport.js';

let folder = '';
let errors: string[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'merge-'));
  errors = [];
  vi.spyOn(console, 'log').mockImplementation(() => {});
  vi.spyOn(console, 'error').mockImplementation((line: string) => void errors.push(line));
});

afterEach(() => {
  process.exitCode = undefined;
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

/** Returns the result of one of two shards of 4,000 runs, with full coverage except `missed`. */
function result(
  index: number,
  overrides: Partial<CampaignScope> = {},
  missed: readonly string[] = [],
) {
  const seen = requiredSituations.map((name) => [name, missed.includes(name) ? 0 : 1]);
  return {
    ok: true,
    seed: 7,
    runs: 2_000,
    virtualMs: 1,
    wallMs: 1,
    events: 1,
    digest: '0123456789abcdef',
    violations: [],
    broken: {},
    faults: {},
    missed: [],
    scope: { ...scopeOf({ runs: 4_000, shard: { index, of: 2 } }, undefined), ...overrides },
    sometimes: Object.fromEntries(seen),
    transitions: { taken: 0, total: 0, untaken: [] },
  } satisfies CampaignResult;
}

/** Merges these results from files named `0`, `1`, … Returns the exit code and any error. */
async function mergeResults(...results: readonly CampaignResult[]): Promise<unknown> {
  const files = results.map((one, index) => {
    const file = join(folder, `${index}`);
    writeFileSync(file, JSON.stringify(one));
    return file;
  });
  try {
    await merge(files, {});
    return process.exitCode;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return [error.exitCode, error.message.replaceAll(`${folder}/`, '')];
  }
}

describe('the shards of a campaign', () => {
  it('must together reach the coverage required of that many runs', async () => {
    expect(await mergeResults(result(0), result(1))).toBe(0);
    const missed = requiredSituations.slice(0, 1);
    expect(await mergeResults(result(0, {}, missed), result(1))).toBe(0);
    expect(errors).toEqual([]);
    expect(await mergeResults(result(0, {}, missed), result(1, {}, missed))).toBe(1);
    expect(errors).toEqual([`raftchart: 4000 runs missed required coverage: ${missed[0]}`]);
    const restricted = { servers: [3] };
    expect(await mergeResults(result(0, restricted, missed), result(1, restricted, missed))).toBe(
      0,
    );
    expect(manyRuns).toBeLessThanOrEqual(4_000);
  });

  it('are rejected if one is missing, duplicated, or from another campaign', slow, async () => {
    const invalidSets: readonly (readonly [CampaignResult, CampaignResult | undefined, string])[] =
      [
        [result(0), undefined, 'shard 1/2 is missing: give the results of all 2'],
        [result(1), result(1), '0 and 1 are both shard 1/2: give each shard once'],
        [result(0), result(1, { servers: [3] }), '1 and 0 differ in --servers: '],
        [result(0, { faults: ['crash'] }), result(1), '1 and 0 differ in --faults: '],
        [result(0), result(1, { runs: 5_000 }), '1 and 0 differ in --runs: '],
        [result(0), { ...result(1), seed: 8 }, '1 and 0 differ in --seed: '],
        [result(0), result(1, { schedule: 'x' }), '1 and 0 differ in --schedule: '],
      ];
    for (const [first, second, message] of invalidSets) {
      const results = second === undefined ? [first] : [first, second];
      expect(await mergeResults(...results)).toEqual([2, expect.stringContaining(message)]);
    }
  });
});
