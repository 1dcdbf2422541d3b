/** Tests the transitions of the job statechart. */

import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { TestJob } from '../testSupport/testJob.fixture.js';
import { failureMessage } from './jobFailures.js';

describe('a job', () => {
  it('maps, then reduces, then publishes, then is done', () => {
    const testJob = new TestJob({ files: 2, reduceCount: 2 });
    const states = [testJob.snapshot.value];
    for (let task = 0; task < 5; task++) states.push(testJob.report(testJob.ask('one')).value);
    const [mapping, reducing, publishing] = ['mapping', 'reducing', 'publishing'];
    expect(states).toEqual([mapping, mapping, reducing, reducing, publishing, 'done']);
    expect(testJob.snapshot.status).toBe('done');
  });

  it('assigns each worker a different task and token', () => {
    const testJob = new TestJob({ files: 2 });
    const tokens = [testJob.ask('one'), testJob.ask('other'), testJob.ask('third')];
    expect(tokens).toEqual([1, 2, undefined]);
    expect(testJob.snapshot.context.attempts.map(({ task }) => task)).toEqual([0, 1]);
  });

  it('assigns no second task to a worker that asks twice', () => {
    const testJob = new TestJob({ files: 2 });
    expect([testJob.ask('one'), testJob.ask('one')]).toEqual([1, 1]);
  });

  it('starts no reduce task until the last map task is done', () => {
    const testJob = new TestJob({ files: 2 });
    const [first, last] = [testJob.ask('one'), testJob.ask('other')];
    testJob.report(first);
    expect(testJob.ask('one')).toBeUndefined();
    expect(testJob.report(last).value).toBe('reducing');
    expect(testJob.ask('one')).toBe(3);
  });

  it('records the winning attempt of each map task', () => {
    const testJob = new TestJob({ files: 2 });
    const [first, second] = [testJob.ask('one'), testJob.ask('other')];
    testJob.report(second);
    testJob.report(first);
    expect(testJob.snapshot.context.maps).toEqual([1, 2]);
  });

  it('reassigns a task after its timeout', () => {
    const testJob = new TestJob({ files: 1, taskTimeoutMs: 10_000 });
    testJob.ask('silent');
    testJob.advance(9_999);
    expect(testJob.ask('other')).toBeUndefined();
    testJob.advance(1);
    expect(testJob.ask('other')).toBe(2);
    expect(testJob.snapshot.context.reissues).toBe(1);
  });

  it('times each attempt from its own start', () => {
    const testJob = new TestJob({ files: 2, taskTimeoutMs: 10_000 });
    testJob.ask('one');
    testJob.advance(6_000);
    testJob.ask('other');
    testJob.advance(4_000);
    expect(testJob.snapshot.context.attempts.map(({ isLate }) => isLate)).toEqual([true, false]);
    testJob.advance(6_000);
    expect(testJob.snapshot.context.attempts.map(({ isLate }) => isLate)).toEqual([true, true]);
  });

  it('assigns failed tasks first, then new ones, then timed-out ones', () => {
    const testJob = new TestJob({ files: 4, taskTimeoutMs: 10 });
    testJob.ask('slow');
    testJob.advance(10);
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'no good' });
    for (const worker of ['a', 'b', 'c', 'd']) testJob.ask(worker);
    const activeAttempts = testJob.snapshot.context.attempts.filter(({ isLate }) => !isLate);
    expect(activeAttempts.map(({ task }) => task)).toEqual([1, 2, 3, 0]);
  });

  it('accepts the first report, even from a timed-out attempt', () => {
    const testJob = new TestJob({ files: 2, taskTimeoutMs: 10 });
    const late = testJob.ask('slow');
    testJob.advance(10);
    testJob.ask('other');
    testJob.report(late);
    expect(testJob.snapshot.context.tasks).toEqual([late, 0]);
  });

  it('ignores later and duplicate reports', () => {
    const testJob = new TestJob({ files: 2, taskTimeoutMs: 10 });
    const late = testJob.ask('slow');
    testJob.advance(10);
    const [next, retry] = [testJob.ask('other'), testJob.ask('third')];
    testJob.report(retry);
    testJob.report(retry);
    testJob.report(late);
    const { tasks, doneCount } = testJob.snapshot.context;
    expect(tasks.filter((token) => token !== 0)).toHaveLength(1);
    expect(doneCount).toBe(1);
    expect(testJob.report(next).value).toBe('reducing');
  });

  it('ignores unknown tokens', () => {
    const testJob = new TestJob({ files: 1 });
    testJob.ask('one');
    testJob.report(17);
    expect(testJob.snapshot.context.doneCount).toBe(0);
  });

  it('does not reassign a completed task', () => {
    const testJob = new TestJob({ files: 1, reduceCount: 1, taskTimeoutMs: 10 });
    const late = testJob.ask('slow');
    testJob.advance(10);
    expect(testJob.report(late).value).toBe('reducing');
    expect(testJob.snapshot.context.again).toEqual([]);
  });

  it('reassigns a failed task immediately', () => {
    const testJob = new TestJob({ files: 1 });
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'no good' });
    expect(testJob.ask('other')).toBe(2);
  });

  it('fails with the last reason when a task exhausts its attempts', () => {
    const testJob = new TestJob({ files: 1, attemptsMax: 2 });
    for (const reason of ['first', 'second']) {
      testJob.send({ type: 'failed', token: testJob.ask('one')!, reason });
    }
    expect(testJob.snapshot.value).toBe('failed');
    expect(failureMessage(testJob.snapshot.context.failure!)).toBe(
      'map task 0 (bytes 0 to 1 of f0) failed 2 times; the last time: second',
    );
  });

  it('fails at once if another attempt would fail in the same way', () => {
    const testJob = new TestJob({ files: 1 });
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'long', isPermanent: true });
    expect(testJob.snapshot.context.failure).toBe('map task 0 (bytes 0 to 1 of f0) failed: long');
  });

  it('skips and reports such a split if skipping is enabled', () => {
    const testJob = new TestJob({ files: 2, reduceCount: 1, attemptsMax: 1, isSkipping: true });
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'no good' });
    testJob.finish();
    expect(testJob.snapshot.value).toBe('done');
    expect(testJob.snapshot.context.skipped).toEqual([
      { task: 0, from: 0, to: 1, reason: 'no good' },
    ]);
    expect(testJob.snapshot.context.maps).toEqual([-1, 2]);
  });

  it('never skips a reduce task', () => {
    const testJob = new TestJob({ files: 1, attemptsMax: 1, isSkipping: true });
    testJob.report(testJob.ask('one'));
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'no good' });
    expect(testJob.snapshot.value).toBe('failed');
  });

  it('begins each stage with no failures', () => {
    const testJob = new TestJob({ files: 1, attemptsMax: 2 });
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'once' });
    testJob.report(testJob.ask('one'));
    testJob.send({ type: 'failed', token: testJob.ask('one')!, reason: 'once' });
    expect(testJob.snapshot.value).toBe('reducing');
  });

  it('can be cancelled while mapping or reducing, but not while publishing', () => {
    const mapping = new TestJob();
    expect(mapping.send({ type: 'cancel' }).value).toBe('cancelled');
    const reducing = new TestJob({ files: 1 });
    reducing.report(reducing.ask('one'));
    expect(reducing.send({ type: 'cancel' }).value).toBe('cancelled');
    const publishing = new TestJob({ files: 1, reduceCount: 1 });
    publishing.report(publishing.ask('one'));
    publishing.report(publishing.ask('one'));
    expect(publishing.send({ type: 'cancel' }).value).toBe('publishing');
  });

  it('keeps thousands of tasks in a few bytes each', slow, () => {
    const testJob = new TestJob({ files: 5_000, reduceCount: 1_000 });
    const before = JSON.stringify(testJob.snapshot.context).length;
    testJob.finish();
    expect(testJob.snapshot.value).toBe('done');
    const { plan: _, ...rest } = testJob.snapshot.context;
    expect(JSON.stringify(rest).length).toBeLessThan(6_000 * 6);
    expect(before).toBeLessThan(256 * 1_024);
  });
});
