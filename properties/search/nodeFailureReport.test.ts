import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parseSchedule } from '../../sim/format/scheduleFormat.js';
import type { Law } from '../../sim/law.js';
import { slow } from '../../testSupport/sampling.js';
import { assertLaws, LawBroken, type Search } from './assertLaws.js';

const folder = mkdtempSync(path.join(tmpdir(), 'raftchart-report-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const noLeader: Law = {
  name: 'No Leader!',
  sentence: 'No server leads.',
  watch: () => ({
    sometimes: {},
    step: (_, { after }) => (after.matches('leader') ? 'a server leads' : undefined),
  }),
};

function catchViolation(options: Search): LawBroken {
  try {
    assertLaws({ laws: [noLeader], runs: 5, seed: 1, shrinkRunsMax: 0, ...options });
  } catch (error) {
    if (error instanceof LawBroken) return error;
    throw error;
  }
  throw new Error('the invariant was not violated');
}

describe('the report of a violation', () => {
  it('is a folder with schedule, trace, history, page and picture', slow, () => {
    const { report, message, found } = catchViolation({
      reportDirectory: folder,
      reportFutures: 1,
    });
    expect(path.dirname(report!)).toBe(folder);
    expect(path.basename(report!)).toMatch(/^no-leader-/u);
    expect(message).toContain(`Report: ${report}/page.html`);
    const names = ['history.jsonl', 'page.html', 'run.svg', 'schedule.json', 'trace.jsonl'];
    expect(readdirSync(report!).sort()).toEqual(names);
    const read = (name: string) => readFileSync(path.join(report!, name), 'utf8');
    expect(parseSchedule(read('schedule.json'), 'it').seed).toBe(found.case.seed);
    expect(read('page.html')).toContain('No Leader! is violated');
    expect(read('page.html')).toContain('"guards":[{');
    expect(read('page.html')).toMatch(/"futures":\{"of":1,"moments":\[(?:\{[^}]+\},?){60}\]/u);
  });

  it('is written only on request', () => {
    const { report, message } = catchViolation({});
    expect(report).toBeUndefined();
    expect(message).not.toContain('page.html');
  });

  it('does not hide the violation if it cannot be written', slow, () => {
    const file = path.join(folder, 'file');
    writeFileSync(file, '');
    const { report, message } = catchViolation({ reportDirectory: file, reportFutures: 0 });
    expect(report).toBeUndefined();
    expect(message).toContain('No Leader!: No server leads.');
    expect(message).toContain('Could not write the report: ');
  });
});
