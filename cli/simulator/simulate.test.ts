import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import { simulate } from './simulate.js';

let folder = '';
let printed: string[] = [];
let errors: string[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'simulate-'));
  [printed, errors] = [[], []];
  vi.spyOn(console, 'log').mockImplementation((line: string) => void printed.push(line));
  vi.spyOn(console, 'error').mockImplementation((line: string) => void errors.push(line));
});

afterEach(() => {
  process.exitCode = undefined;
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

/** A schedule that restores a stale copy of a disk, which violates an invariant. */
const staleDiskSchedule = {
  servers: 3,
  forMs: 1_000,
  windows: [
    { at: 700, dur: 250, fault: { kind: 'restoreCopy', server: 1 } },
    { at: 700, dur: 250, fault: { kind: 'isolate', server: 2 } },
  ],
};

function fileOf(schedule: object): string {
  const path = join(folder, 'schedule.json');
  writeFileSync(path, JSON.stringify(schedule));
  return path;
}

describe('a failure that was found', () => {
  it('is printed even if its report cannot be written', slow, async () => {
    const schedule = fileOf(staleDiskSchedule);
    const options = { schedule, runs: 1, seed: 1, out: schedule, futures: 0 };
    await simulate(options);
    expect(process.exitCode).toBe(1);
    expect(printed).toContain('Found by run 0.');
    expect(printed.join('\n')).toContain('"kind":"restoreCopy"');
    const failures = errors.filter((line) => line.startsWith('raftchart:'));
    expect(failures).toHaveLength(1);
    expect(failures[0]).toMatch(/^raftchart: cannot write the failure report: .*--out$/u);
    printed = [];
    await simulate({ ...options, json: true });
    expect(JSON.parse(printed.join('\n')).violations).toHaveLength(1);
  });
});

describe('a campaign', () => {
  it('stops promptly on SIGINT, even without a terminal', async () => {
    const schedule = fileOf({ servers: 1, forMs: 100 });
    const simulated = simulate({
      schedule,
      runs: 999_999_999,
      json: true,
      out: folder,
      futures: 0,
    });
    process.emit('SIGINT');
    await simulated;
    // Progress is printed every ten seconds, and the campaign ended before that.
    expect(errors).toEqual([]);
    expect(JSON.parse(printed.join('\n'))).toMatchObject({ ok: true, violations: [] });
    expect(process.exitCode).toBe(0);
  });
});
