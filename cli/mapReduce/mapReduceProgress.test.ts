import { describe, expect, it } from 'vitest';
import type { JobProgress } from '../../services/mapReduce/job/jobProgress.js';
import { examplePlan } from '../../services/mapReduce/testSupport/examplePlan.fixture.js';
import {
  jobProgressLines,
  jobSummaryLines,
  noWorkerLine,
  progressDisplay,
} from './mapReduceProgress.js';

const halfway: JobProgress = {
  state: 'mapping',
  stages: [
    { stage: 'mapping', waiting: 4, running: 2, done: 6 },
    { stage: 'reducing', waiting: 12, running: 0, done: 0 },
  ],
  reissues: 1,
  skipped: 0,
  mappedBytes: 6 * 1024 * 1024,
  inputBytes: 12 * 1024 * 1024,
  elapsedMs: 3_000,
  failure: undefined,
};

describe('the progress of a job', () => {
  it('says how many tasks of each stage are waiting, running and done', () => {
    expect(jobProgressLines(halfway)).toEqual([
      'mapping  [############............] 6 done, 2 running, 4 waiting',
      'reducing [........................] 0 done, 0 running, 12 waiting',
      '6.0 MiB of 12.0 MiB mapped, 2.0 MiB/s, 3 s, about 9 s left, 1 reassigned',
    ]);
  });

  it('estimates no time before a task is done', () => {
    const stages = halfway.stages.map((stage) => ({ ...stage, done: 0 }));
    expect(jobProgressLines({ ...halfway, stages })[2]).toContain('time left unknown');
  });

  it('has sizes that fit small inputs', () => {
    const small = { ...halfway, mappedBytes: 0, inputBytes: 34_800 };
    expect(jobProgressLines(small)[2]).toMatch(/^0 bytes of 34\.0 KiB mapped, 0 bytes\/s, /u);
    expect(jobSummaryLines(small, examplePlan())[0]).toMatch(/^done: 34\.0 KiB in .*11\.3 KiB\/s/u);
  });

  it('suggests starting workers if no task starts for a while', () => {
    const stages = [{ stage: 'mapping' as const, waiting: 12, running: 0, done: 0 }];
    const lineOf = (more: object) => noWorkerLine({ ...halfway, stages, ...more }, 'a:1,b:2');
    expect(lineOf({ elapsedMs: 4_999 })).toBeUndefined();
    expect(lineOf({ elapsedMs: 5_000 })).toContain('raftchart mapreduce worker --cluster a:1,b:2');
    expect(lineOf({ elapsedMs: 5_000, stages: halfway.stages })).toBeUndefined();
  });

  it('ends with a summary', () => {
    const done = { ...halfway, state: 'done' as const, skipped: 2 };
    expect(jobSummaryLines(done, examplePlan({ reduceCount: 3 }))).toEqual([
      'done: 12.0 MiB in 3.0 s (4.0 MiB/s); 6 tasks mapping, 0 tasks reducing; 1 reassigned',
      '2 parts of the input were skipped',
      'outputs: /out/mr-out-0 to mr-out-2',
    ]);
  });

  it('uses the singular for one skipped part and one output', () => {
    const done = { ...halfway, state: 'done' as const, skipped: 1 };
    expect(jobSummaryLines(done, examplePlan({ reduceCount: 1 })).slice(1)).toEqual([
      '1 part of the input was skipped',
      'outputs: /out/mr-out-0',
    ]);
  });

  it('is one line per stage without a terminal', () => {
    let text = '';
    const display = progressDisplay({ write: (more: string) => (text += more) });
    display.update(halfway);
    display.update({ ...halfway, elapsedMs: 4_000 });
    display.update({ ...halfway, state: 'reducing' });
    display.close();
    expect(text.split('\n')).toEqual([
      'mapping: mapping 6 of 12, reducing 0 of 12',
      'reducing: mapping 6 of 12, reducing 0 of 12',
      '',
    ]);
  });

  it('is redrawn in place on a terminal', () => {
    let text = '';
    const output = { isTTY: true, columns: 40, write: (more: string) => (text += more) };
    const display = progressDisplay(output);
    display.update(halfway);
    display.close();
    const lines = text.split('\n').slice(0, 3);
    for (const line of lines) expect(line.replaceAll('\r', '').length).toBeLessThan(40);
    expect(text).toContain('mapping  [####');
  });

  it('stays above later lines, without a time estimate once done', () => {
    let text = '';
    const output = { isTTY: true, columns: 100, write: (more: string) => (text += more) };
    const display = progressDisplay(output);
    display.update({ ...halfway, state: 'done' });
    display.close();
    display.printLine('the end');
    display.close();
    expect(text.split('\n').slice(-3)).toEqual([
      '6.0 MiB of 12.0 MiB mapped, 2.0 MiB/s, 3 s, 1 reassigned',
      'the end',
      '',
    ]);
  });
});
