import { describe, expect, it } from 'vitest';
import { TimeSlicer } from './timeSlicer.js';

/** Returns a slicer with a manual clock, and tasks of a given size and duration. */
function startSlices() {
  const deferred: (() => void)[] = [];
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs, defer: (run: () => void) => void deferred.push(run) };
  const slices = new TimeSlicer(clock);
  const completed: number[] = [];
  const submit = (taskId: number, bytes: number, ms: number) =>
    slices.run(() => {
      completed.push(taskId);
      nowMs += ms;
      return bytes;
    });
  const tick = () => {
    for (const run of deferred.splice(0)) run();
  };
  return { slices, made: completed, ask: submit, turn: tick };
}

describe('tasks', () => {
  it('run immediately if they take no time, however large and many', () => {
    const { made: completed, ask: submit } = startSlices();
    for (let taskId = 0; taskId < 1_000; taskId++) submit(taskId, 7_000_000, 0);
    expect(completed).toHaveLength(1_000);
  });

  it('are spread over ticks, in order, if they take time', () => {
    const { made: completed, ask: submit, turn: tick } = startSlices();
    for (let taskId = 0; taskId < 6; taskId++) submit(taskId, 7_000_000, 5);
    expect(completed).toEqual([0, 1]);
    submit(6, 1, 0);
    tick();
    expect(completed).toEqual([0, 1, 2, 3]);
    tick();
    tick();
    expect(completed).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  it('all run on flush', () => {
    const { slices, made: completed, ask: submit } = startSlices();
    for (let taskId = 0; taskId < 4; taskId++) submit(taskId, 7_000_000, 5);
    slices.flush();
    expect(completed).toEqual([0, 1, 2, 3]);
  });
});

it('tasks run once each, also after an earlier backlog', () => {
  const { made, ask, turn } = startSlices();
  for (let taskId = 0; taskId < 6; taskId++) {
    ask(taskId, 64 * 1024, 5);
    if (taskId % 3 < 2) continue;
    expect(made).not.toContain(taskId);
    turn();
    turn();
  }
  expect(made).toEqual([0, 1, 2, 3, 4, 5]);
});

it('small responses do not count against the budget', () => {
  const { made, ask } = startSlices();
  for (const taskId of [0, 1, 2]) ask(taskId, 64 * 1024 - 1, 5);
  expect(made).toEqual([0, 1, 2]);
});

it('a flush in the middle of a backlog neither repeats nor loses a task', () => {
  const { slices, made, ask, turn } = startSlices();
  for (const taskId of [0, 1, 2, 3, 4]) ask(taskId, 64 * 1024, 5);
  turn();
  slices.flush();
  ask(5, 1, 0);
  turn();
  expect(made).toEqual([0, 1, 2, 3, 4, 5]);
});
