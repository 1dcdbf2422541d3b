import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { manyRuns, required } from '../../properties/laws/required.js';
import { Refusal } from '../refusal.js';
import type { CampaignResult } from './campaignReport.js';
import { type CampaignScope, scopeOf } from './campaignScope.js';
import { merge } from './merge.js';

let folder = '';
let said: string[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'merge-'));
  said = [];
  vi.spyOn(console, 'log').mockImplementation(() => {});
  vi.spyOn(console, 'error').mockImplementation((line: string) => void said.push(line));
});

afterEach(() => {
  process.exitCode = undefined;
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

/** Returns the result of one of two shards of 4,000 runs, with full coverage except `missed`. */
function result(index: number, more: Partial<CampaignScope> = {}, missed: readonly string[] = []) {
  const seen = required.map((what) => [what, missed.includes(what) ? 0 : 1]);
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
    scope: { ...scopeOf({ runs: 4_000, shard: { index, of: 2 } }, undefined), ...more },
    sometimes: Object.fromEntries(seen),
    transitions: { taken: 0, total: 0, untaken: [] },
  } satisfies CampaignResult;
}

/** Merges these results from files named `0`, `1`, … Returns the exit code and any error. */
async function mergedAs(...results: readonly CampaignResult[]): Promise<unknown> {
  const files = results.map((one, at) => {
    const file = join(folder, `${at}`);
    writeFileSync(file, JSON.stringify(one));
    return file;
  });
  try {
    await merge(files, {});
    return process.exitCode;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return [error.exitCode, error.message.replaceAll(`${folder}/`, '')];
  }
}

describe('the shards of a campaign', () => {
  it('must together reach the coverage required of that many runs', async () => {
    expect(await mergedAs(result(0), result(1))).toBe(0);
    const missed = required.slice(0, 1);
    expect(await mergedAs(result(0, {}, missed), result(1))).toBe(0);
    expect(said).toEqual([]);
    expect(await mergedAs(result(0, {}, missed), result(1, {}, missed))).toBe(1);
    expect(said).toEqual([`raftchart: 4000 runs missed required coverage: ${missed[0]}`]);
    const narrow = { servers: [3] };
    expect(await mergedAs(result(0, narrow, missed), result(1, narrow, missed))).toBe(0);
    expect(manyRuns).toBeLessThanOrEqual(4_000);
  });

  it('are rejected if one is missing, duplicated, or from another campaign', async () => {
    const refused: readonly (readonly [CampaignResult, CampaignResult | undefined, string])[] = [
      [result(0), undefined, 'shard 1/2 is missing: give the results of all 2'],
      [result(1), result(1), '0 and 1 are both shard 1/2: give each shard once'],
      [result(0), result(1, { servers: [3] }), '1 and 0 differ in --servers: '],
      [result(0, { faults: ['crash'] }), result(1), '1 and 0 differ in --faults: '],
      [result(0), result(1, { runs: 5_000 }), '1 and 0 differ in --runs: '],
      [result(0), { ...result(1), seed: 8 }, '1 and 0 differ in --seed: '],
      [result(0), result(1, { schedule: 'x' }), '1 and 0 differ in --schedule: '],
    ];
    for (const [one, other, why] of refused) {
      const results = other === undefined ? [one] : [one, other];
      expect(await mergedAs(...results)).toEqual([2, expect.stringContaining(why)]);
    }
  });
});
