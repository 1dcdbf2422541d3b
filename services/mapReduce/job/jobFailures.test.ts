/** Tests retries of failed tasks and the skipping of bad records. */

import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { TestJob } from '../testSupport/testJob.fixture.js';
import { assignmentOf } from '../worker.js';
import { failureMessage, skippedMax } from './jobFailures.js';
import type { ByteRange } from './jobPlan.js';

const first = { from: 0, to: 10 };
const second = { from: 10, to: 20 };

class FailingJob extends TestJob {
  /** Fails the worker's next attempt at the given record. */
  fail(record?: ByteRange, worker = 'one'): void {
    const token = this.ask(worker)!;
    this.send({ type: 'failed', token, reason: 'no good', record });
  }

  get skipped() {
    return this.snapshot.context.skipped.map(({ task, from, to }) => ({ task, from, to }));
  }

  assignmentFor(worker = 'one') {
    this.ask(worker);
    return assignmentOf(this.snapshot, worker)!;
  }
}

/** A job with skipping enabled and one file of 100 bytes. */
function skippingJob(plan: ConstructorParameters<typeof TestJob>[0] = {}): FailingJob {
  return new FailingJob({ files: 1, bytes: 100, isSkipping: true, ...plan });
}

describe('a record on which a map task fails', () => {
  it('is skipped after the second failure, and not before', () => {
    const job = skippingJob();
    job.fail(first);
    expect(job.skipped).toEqual([]);
    expect(job.assignmentFor()).toMatchObject({ leftOut: [], isCareful: true });
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.assignmentFor()).toMatchObject({ leftOut: [first], isCareful: true });
    expect(job.snapshot.context.skipped[0]!.reason).toBe('no good');
  });

  it('is not skipped for failures on other or unknown records', () => {
    const job = skippingJob();
    job.fail(first);
    job.fail(second);
    job.fail();
    expect(job.skipped).toEqual([]);
  });

  it('is ignored if the reported range is invalid', () => {
    const job = skippingJob();
    for (const _ of [1, 2, 3]) {
      job.fail({ from: 100, to: 110 });
      job.fail({ from: 0.5, to: 10 });
    }
    expect(job.snapshot.context.suspects).toEqual([]);
    expect(job.skipped).toEqual([]);
  });

  it('is distinct from a record at the same offset in another task', () => {
    const job = skippingJob({ files: 2 });
    const tokens = [job.ask('one')!, job.ask('other')!];
    for (const token of tokens) job.send({ type: 'failed', token, reason: '', record: first });
    expect(job.snapshot.context.suspects).toHaveLength(2);
    expect(job.skipped).toEqual([]);
  });

  it('resets the failure count of its task when skipped', () => {
    const job = skippingJob({ attemptsMax: 3 });
    for (const record of [first, first, second, undefined]) job.fail(record);
    expect(job.snapshot.value).toBe('mapping');
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    job.fail();
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
  });

  it('gets a second attempt even if the limit is one', () => {
    const job = skippingJob({ attemptsMax: 1 });
    job.fail(first);
    job.fail(first);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is found with a limit of two even if the first failure named no record', () => {
    const job = skippingJob({ attemptsMax: 2 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
  });

  it('is skipped once, even if a late attempt fails on it again', () => {
    const job = skippingJob({ attemptsMax: 3, taskTimeoutMs: 10 });
    const late = job.ask('slow')!;
    job.advance(10);
    for (const _ of [1, 2]) job.fail(first);
    job.send({ type: 'failed', token: late, reason: 'no good', record: first });
    expect(job.skipped).toEqual([{ task: 0, ...first }]);
    expect(job.snapshot.context.failures).toEqual({ 0: 0 });
  });

  it('is not reported as skipped if the winning attempt processed it', () => {
    const job = skippingJob({ taskTimeoutMs: 10 });
    job.fail(second);
    job.fail(second);
    const late = job.ask('slow')!;
    job.advance(10);
    job.fail(first);
    job.fail(first);
    job.report(late);
    expect(job.snapshot.value).toBe('reducing');
    expect(job.skipped).toEqual([{ task: 0, ...second }]);
  });

  it('is no longer suspect once its task succeeds', () => {
    const job = skippingJob();
    job.fail(first);
    job.report(job.ask('one'));
    expect(job.snapshot.context.suspects).toEqual([]);
    expect(job.snapshot.value).toBe('reducing');
  });

  it('is named in the failure if skipping is off', () => {
    const job = skippingJob({ isSkipping: false, attemptsMax: 3 });
    for (const record of [undefined, first, first]) job.fail(record);
    expect(job.snapshot.value).toBe('failed');
    expect(job.skipped).toEqual([]);
    expect(failureMessage(job.snapshot.context.failure!)).toBe(
      'map task 0 failed 3 times; the last time at bytes 0 to 10 of f0: no good',
    );
  });

  it('is never blamed for a reduce failure', () => {
    const job = skippingJob({ attemptsMax: 2 });
    job.report(job.ask('one'));
    for (const _ of [1, 2]) job.fail(first);
    expect(failureMessage(job.snapshot.context.failure!)).toBe(
      'reduce task 0 failed 2 times; the last time: no good',
    );
    expect(job.snapshot.context.failure, 'the text in the state digests of existing logs').toBe(
      'reduce task 0 came to nothing 2 times; the last time: no good',
    );
  });

  it('is subsumed when its whole split is skipped', () => {
    const job = skippingJob({ attemptsMax: 2 });
    for (const record of [first, first, undefined, undefined]) job.fail(record);
    expect(job.skipped).toEqual([{ task: 0, from: 0, to: 100 }]);
    expect(job.snapshot.context).toMatchObject({ maps: [-1], suspects: [] });
  });

  it('fails the job when too many are skipped', slow, () => {
    const job = skippingJob({ bytes: skippedMax + 1 });
    for (let from = 0; from <= skippedMax; from++) {
      expect(job.snapshot.value).toBe('mapping');
      for (const _ of [1, 2]) job.fail({ from, to: from + 1 });
    }
    expect(job.snapshot.value).toBe('failed');
    expect(failureMessage(job.snapshot.context.failure!)).toBe(
      '1000 records are already skipped, and bytes 1000 to 1001 of f0 would be one more: no good',
    );
  });
});

describe('an attempt', () => {
  it('tracks records only after an earlier attempt at its task has failed', () => {
    const job = skippingJob({ files: 2, isSkipping: false });
    expect(job.assignmentFor().isCareful).toBe(false);
    job.fail();
    expect(job.assignmentFor().isCareful).toBe(true);
    expect(job.assignmentFor('other').isCareful).toBe(false);
  });
});
