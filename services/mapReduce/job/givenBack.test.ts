/** What becomes of tasks that come to nothing, and of the records that are to blame. */
import { describe, expect, it } from 'vitest';
import { assignmentOf } from '../worker.js';
import { skippedMax } from './givenBack.js';
import type { ByteRange } from './jobPlan.js';
import { Stage } from './jobStage.fixture.js';

const first = { from: 0, to: 10 };
const second = { from: 10, to: 20 };

class Failing extends Stage {
  /** An attempt comes to nothing, at this record. */
  fail(record?: ByteRange, worker = 'one'): void {
    const token = this.ask(worker)!;
    this.send({ type: 'failed', token, reason: 'no good', record });
  }

  get skipped() {
    return this.now.context.skipped.map(({ task, from, to }) => ({ task, from, to }));
  }

  given(worker = 'one') {
    this.ask(worker);
    return assignmentOf(this.now, worker)!;
  }
}

/** With one file of 100 bytes. */
function skipping(plan: ConstructorParameters<typeof Stage>[0] = {}): Failing {
  return new Failing({ files: 1, bytes: 100, isSkipping: true, ...plan });
}

describe('a record at which a map comes to nothing', () => {
  it('is left out when that was more than one attempt, and not before', () => {
    const job = skipping();
    job.fail(first);
    expect(job.skipped).toEqual([]);
    expect(job.given()).toMatchObject({ leftOut: [], isCareful: true });
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.given()).toMatchObject({ leftOut: [first], isCareful: true });
    expect(job.now.context.skipped[0]!.reason).toBe('no good');
  });

  it('is not blamed for what came to nothing at another one, or somewhere', () => {
    const job = skipping();
    job.fail(first);
    job.fail(second);
    job.fail();
    expect(job.skipped).toEqual([]);
  });

  it('is not blamed by who knows no such record', () => {
    const job = skipping();
    for (const _ of [1, 2, 3]) {
      job.fail({ from: 100, to: 110 });
      job.fail({ from: 0.5, to: 10 });
    }
    expect(job.now.context.suspects).toEqual([]);
    expect(job.skipped).toEqual([]);
  });

  it('is one of its task, and not of another one at the same place', () => {
    const job = skipping({ files: 2 });
    const tokens = [job.ask('one')!, job.ask('other')!];
    for (const token of tokens) job.send({ type: 'failed', token, reason: '', record: first });
    expect(job.now.context.suspects).toHaveLength(2);
    expect(job.skipped).toEqual([]);
  });

  it('lets its task begin to count its failures anew', () => {
    const job = skipping({ attemptsMax: 3 });
    for (const record of [first, first, second, undefined]) job.fail(record);
    expect(job.now.value).toBe('mapping');
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    job.fail();
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
  });

  it('is given its second attempt, however few there may be', () => {
    const job = skipping({ attemptsMax: 1 });
    job.fail(first);
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is found where the first attempt left no trace, if there may be two', () => {
    const job = skipping({ attemptsMax: 2 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is left out once, though somebody else is at it still', () => {
    const job = skipping({ attemptsMax: 3, taskTimeoutMs: 10 });
    const late = job.ask('slow')!;
    job.after(10);
    for (const _ of [1, 2]) job.fail(first);
    job.send({ type: 'failed', token: late, reason: 'no good', record: first });
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.now.context.failures).toEqual({ 0: 0 });
  });

  it('is not called left out where an attempt that had it counts', () => {
    const job = skipping({ taskTimeoutMs: 10 });
    job.fail(second);
    job.fail(second);
    const late = job.ask('slow')!;
    job.after(10);
    job.fail(first);
    job.fail(first);
    job.report(late);
    expect(job.now.value).toBe('reducing');
    expect(job.skipped).toEqual([{ task: 0, ...second }]);
  });

  it('is forgotten where its task has been done all the same', () => {
    const job = skipping();
    job.fail(first);
    job.report(job.ask('one'));
    expect(job.now.context.suspects).toEqual([]);
    expect(job.now.value).toBe('reducing');
  });

  it('is not left out unless that is asked for, but named', () => {
    const job = skipping({ isSkipping: false, attemptsMax: 3 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.now.value).toBe('failed');
    expect(job.skipped).toEqual([]);
    expect(job.now.context.failure).toBe(
      'map task 0 came to nothing 3 times; the last time at bytes 0 to 10 of f0: no good',
    );
  });

  it('is none of a reduce', () => {
    const job = skipping({ attemptsMax: 2 });
    job.report(job.ask('one'));
    for (const _ of [1, 2]) job.fail(first);
    expect(job.now.context.failure).toBe(
      'reduce task 0 came to nothing 2 times; the last time: no good',
    );
  });

  it('goes with its piece, where that is left out', () => {
    const job = skipping({ attemptsMax: 2 });
    for (const record of [first, first, undefined, undefined]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
    expect(job.now.context).toMatchObject({ maps: [-1], suspects: [] });
  });

  it('ends the job where there are too many', () => {
    const job = skipping({ bytes: skippedMax + 1 });
    for (let from = 0; from <= skippedMax; from++) {
      expect(job.now.value).toBe('mapping');
      for (const _ of [1, 2]) job.fail({ from, to: from + 1 });
    }
    expect(job.now.value).toBe('failed');
    expect(job.now.context.failure).toBe(
      '1000 records are left out already, and bytes 1000 to 1001 of f0 would be one more: no good',
    );
  });
});

describe('an attempt', () => {
  it('is careful only after another one at its task has come to nothing', () => {
    const job = skipping({ files: 2, isSkipping: false });
    expect(job.given().isCareful).toBe(false);
    job.fail();
    expect(job.given().isCareful).toBe(true);
    expect(job.given('other').isCareful).toBe(false);
  });
});
