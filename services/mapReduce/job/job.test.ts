/** Tests the transitions of the job statechart. */
import { describe, expect, it } from 'vitest';
import { Stage } from './jobStage.fixture.js';

describe('a job', () => {
  it('maps, then reduces, then publishes, then is done', () => {
    const stage = new Stage({ files: 2, reduceCount: 2 });
    const seen = [stage.now.value];
    for (let task = 0; task < 5; task++) seen.push(stage.report(stage.ask('one')).value);
    const [mapping, reducing, publishing] = ['mapping', 'reducing', 'publishing'];
    expect(seen).toEqual([mapping, mapping, reducing, reducing, publishing, 'done']);
    expect(stage.now.status).toBe('done');
  });

  it('assigns each worker a different task and token', () => {
    const stage = new Stage({ files: 2 });
    const tokens = [stage.ask('one'), stage.ask('other'), stage.ask('third')];
    expect(tokens).toEqual([1, 2, undefined]);
    expect(stage.now.context.attempts.map(({ task }) => task)).toEqual([0, 1]);
  });

  it('assigns no second task to a worker that asks twice', () => {
    const stage = new Stage({ files: 2 });
    expect([stage.ask('one'), stage.ask('one')]).toEqual([1, 1]);
  });

  it('starts no reduce task until the last map task is done', () => {
    const stage = new Stage({ files: 2 });
    const [first, last] = [stage.ask('one'), stage.ask('other')];
    stage.report(first);
    expect(stage.ask('one')).toBeUndefined();
    expect(stage.report(last).value).toBe('reducing');
    expect(stage.ask('one')).toBe(3);
  });

  it('records the winning attempt of each map task', () => {
    const stage = new Stage({ files: 2 });
    const [first, second] = [stage.ask('one'), stage.ask('other')];
    stage.report(second);
    stage.report(first);
    expect(stage.now.context.maps).toEqual([1, 2]);
  });

  it('reassigns a task after its timeout', () => {
    const stage = new Stage({ files: 1, taskTimeoutMs: 10_000 });
    stage.ask('silent');
    stage.after(9_999);
    expect(stage.ask('other')).toBeUndefined();
    stage.after(1);
    expect(stage.ask('other')).toBe(2);
    expect(stage.now.context.reissues).toBe(1);
  });

  it('times each attempt from its own start', () => {
    const stage = new Stage({ files: 2, taskTimeoutMs: 10_000 });
    stage.ask('one');
    stage.after(6_000);
    stage.ask('other');
    stage.after(4_000);
    expect(stage.now.context.attempts.map(({ isLate }) => isLate)).toEqual([true, false]);
    stage.after(6_000);
    expect(stage.now.context.attempts.map(({ isLate }) => isLate)).toEqual([true, true]);
  });

  it('assigns failed tasks first, then new ones, then timed-out ones', () => {
    const stage = new Stage({ files: 4, taskTimeoutMs: 10 });
    stage.ask('slow');
    stage.after(10);
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'no good' });
    for (const worker of ['a', 'b', 'c', 'd']) stage.ask(worker);
    const given = stage.now.context.attempts.filter(({ isLate }) => !isLate);
    expect(given.map(({ task }) => task)).toEqual([1, 2, 3, 0]);
  });

  it('accepts the first report, even from a timed-out attempt', () => {
    const stage = new Stage({ files: 2, taskTimeoutMs: 10 });
    const late = stage.ask('slow');
    stage.after(10);
    stage.ask('other');
    stage.report(late);
    expect(stage.now.context.tasks).toEqual([late, 0]);
  });

  it('ignores later and duplicate reports', () => {
    const stage = new Stage({ files: 2, taskTimeoutMs: 10 });
    const late = stage.ask('slow');
    stage.after(10);
    const [next, again] = [stage.ask('other'), stage.ask('third')];
    stage.report(again);
    stage.report(again);
    stage.report(late);
    const { tasks, doneCount } = stage.now.context;
    expect(tasks.filter((token) => token !== 0)).toHaveLength(1);
    expect(doneCount).toBe(1);
    expect(stage.report(next).value).toBe('reducing');
  });

  it('ignores unknown tokens', () => {
    const stage = new Stage({ files: 1 });
    stage.ask('one');
    stage.report(17);
    expect(stage.now.context.doneCount).toBe(0);
  });

  it('does not reassign a completed task', () => {
    const stage = new Stage({ files: 1, reduceCount: 1, taskTimeoutMs: 10 });
    const late = stage.ask('slow');
    stage.after(10);
    expect(stage.report(late).value).toBe('reducing');
    expect(stage.now.context.again).toEqual([]);
  });

  it('reassigns a failed task immediately', () => {
    const stage = new Stage({ files: 1 });
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'no good' });
    expect(stage.ask('other')).toBe(2);
  });

  it('fails with the last reason when a task exhausts its attempts', () => {
    const stage = new Stage({ files: 1, attemptsMax: 2 });
    for (const reason of ['first', 'second']) {
      stage.send({ type: 'failed', token: stage.ask('one')!, reason });
    }
    expect(stage.now.value).toBe('failed');
    expect(stage.now.context.failure).toBe(
      'map task 0 (bytes 0 to 1 of f0) failed 2 times; the last time: second',
    );
  });

  it('skips and reports such a split if skipping is enabled', () => {
    const stage = new Stage({ files: 2, reduceCount: 1, attemptsMax: 1, isSkipping: true });
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'no good' });
    stage.finish();
    expect(stage.now.value).toBe('done');
    expect(stage.now.context.skipped).toEqual([{ task: 0, from: 0, to: 1, reason: 'no good' }]);
    expect(stage.now.context.maps).toEqual([-1, 2]);
  });

  it('never skips a reduce task', () => {
    const stage = new Stage({ files: 1, attemptsMax: 1, isSkipping: true });
    stage.report(stage.ask('one'));
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'no good' });
    expect(stage.now.value).toBe('failed');
  });

  it('begins each stage with no failures', () => {
    const stage = new Stage({ files: 1, attemptsMax: 2 });
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'once' });
    stage.report(stage.ask('one'));
    stage.send({ type: 'failed', token: stage.ask('one')!, reason: 'once' });
    expect(stage.now.value).toBe('reducing');
  });

  it('can be cancelled while mapping or reducing, but not while publishing', () => {
    const mapping = new Stage();
    expect(mapping.send({ type: 'cancel' }).value).toBe('cancelled');
    const reducing = new Stage({ files: 1 });
    reducing.report(reducing.ask('one'));
    expect(reducing.send({ type: 'cancel' }).value).toBe('cancelled');
    const publishing = new Stage({ files: 1, reduceCount: 1 });
    publishing.report(publishing.ask('one'));
    publishing.report(publishing.ask('one'));
    expect(publishing.send({ type: 'cancel' }).value).toBe('publishing');
  });

  it('keeps thousands of tasks in a few bytes each', () => {
    const stage = new Stage({ files: 5_000, reduceCount: 1_000 });
    const before = JSON.stringify(stage.now.context).length;
    stage.finish();
    expect(stage.now.value).toBe('done');
    const { plan: _, ...rest } = stage.now.context;
    expect(JSON.stringify(rest).length).toBeLessThan(6_000 * 6);
    expect(before).toBeLessThan(256 * 1_024);
  });
});
