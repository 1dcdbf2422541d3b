/** Tests retries of failed tasks and the skipping of bad records. */
import { describe, expect, it } from 'vitest';
import { assignmentOf } from '../worker.js';
import { skippedMax } from './givenBack.js';
import type { ByteRange } from './jobPlan.js';
import { Stage } from './jobStage.fixture.js';

const first = { from: 0, to: 10 };
const second = { from: 10, to: 20 };

class Failing extends Stage {
  /** Fails the worker's next attempt at the given record. */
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

/** A job with skipping enabled and one file of 100 bytes. */
function skipping(plan: ConstructorParameters<typeof Stage>[0] = {}): Failing {
  return new Failing({ files: 1, bytes: 100, isSkipping: true, ...plan });
}

describe('a record on which a map task fails', () => {
  it('is skipped after the second failure, and not before', () => {
    const job = skipping();
    job.fail(first);
    expect(job.skipped).toEqual([]);
    expect(job.given()).toMatchObject({ leftOut: [], isCareful: true });
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.given()).toMatchObject({ leftOut: [first], isCareful: true });
    expect(job.now.context.skipped[0]!.reason).toBe('no good');
  });

  it('is not skipped for failures on other or unknown records', () => {
    const job = skipping();
    job.fail(first);
    job.fail(second);
    job.fail();
    expect(job.skipped).toEqual([]);
  });

  it('is ignored if the reported range is invalid', () => {
    const job = skipping();
    for (const _ of [1, 2, 3]) {
      job.fail({ from: 100, to: 110 });
      job.fail({ from: 0.5, to: 10 });
    }
    expect(job.now.context.suspects).toEqual([]);
    expect(job.skipped).toEqual([]);
  });

  it('is distinct from a record at the same offset in another task', () => {
    const job = skipping({ files: 2 });
    const tokens = [job.ask('one')!, job.ask('other')!];
    for (const token of tokens) job.send({ type: 'failed', token, reason: '', record: first });
    expect(job.now.context.suspects).toHaveLength(2);
    expect(job.skipped).toEqual([]);
  });

  it('resets the failure count of its task when skipped', () => {
    const job = skipping({ attemptsMax: 3 });
    for (const record of [first, first, second, undefined]) job.fail(record);
    expect(job.now.value).toBe('mapping');
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    job.fail();
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
  });

  it('gets a second attempt even if the limit is one', () => {
    const job = skipping({ attemptsMax: 1 });
    job.fail(first);
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is found with a limit of two even if the first failure named no record', () => {
    const job = skipping({ attemptsMax: 2 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is skipped once, even if a late attempt fails on it again', () => {
    const job = skipping({ attemptsMax: 3, taskTimeoutMs: 10 });
    const late = job.ask('slow')!;
    job.after(10);
    for (const _ of [1, 2]) job.fail(first);
    job.send({ type: 'failed', token: late, reason: 'no good', record: first });
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.now.context.failures).toEqual({ 0: 0 });
  });

  it('is not reported as skipped if the winning attempt processed it', () => {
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

  it('is no longer suspect once its task succeeds', () => {
    const job = skipping();
    job.fail(first);
    job.report(job.ask('one'));
    expect(job.now.context.suspects).toEqual([]);
    expect(job.now.value).toBe('reducing');
  });

  it('is named in the failure if skipping is off', () => {
    const job = skipping({ isSkipping: false, attemptsMax: 3 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.now.value).toBe('failed');
    expect(job.skipped).toEqual([]);
    expect(job.now.context.failure).toBe(
      'map task 0 failed 3 times; the last time at bytes 0 to 10 of f0: no good',
    );
  });

  it('is never blamed for a reduce failure', () => {
    const job = skipping({ attemptsMax: 2 });
    job.report(job.ask('one'));
    for (const _ of [1, 2]) job.fail(first);
    expect(job.now.context.failure).toBe(
      'reduce task 0 failed 2 times; the last time: no good',
    );
  });

  it('is subsumed when its whole split is skipped', () => {
    const job = skipping({ attemptsMax: 2 });
    for (const record of [first, first, undefined, undefined]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
    expect(job.now.context).toMatchObject({ maps: [-1], suspects: [] });
  });

  it('fails the job when too many are skipped', () => {
    const job = skipping({ bytes: skippedMax + 1 });
    for (let from = 0; from <= skippedMax; from++) {
      expect(job.now.value).toBe('mapping');
      for (const _ of [1, 2]) job.fail({ from, to: from + 1 });
    }
    expect(job.now.value).toBe('failed');
    expect(job.now.context.failure).toBe(
      '1000 records are already skipped, and bytes 1000 to 1001 of f0 would be one more: no good',
    );
  });
});

describe('an attempt', () => {
  it('tracks records only after an earlier attempt at its task has failed', () => {
    const job = skipping({ files: 2, isSkipping: false });
    expect(job.given().isCareful).toBe(false);
    job.fail();
    expect(job.given().isCareful).toBe(true);
    expect(job.given('other').isCareful).toBe(false);
  });
});
