import { describe, expect, it } from 'vitest';
import { ProcessScheduler } from './processScheduler.js';
import { VirtualClock } from './virtualClock.js';

function createScheduler() {
  const clock = new VirtualClock();
  const scheduler = new ProcessScheduler(clock);
  const done: string[] = [];
  let matteredCount = 0;
  const mattered = () => matteredCount++;
  const loggingTask = (label: string) => () => done.push(`${label} ${clock.nowMs}`);
  const sendInput = (label: string) => scheduler.dispatch('inputs', loggingTask(label));
  return {
    clock,
    scheduler,
    done,
    mattered,
    loggingTask,
    sendInput,
    matteredCount: () => matteredCount,
  };
}

describe('the process scheduler', () => {
  it('runs tasks immediately without faults', () => {
    const { sendInput, done } = createScheduler();
    sendInput('a');
    expect(done).toEqual(['a 0']);
  });

  it('queues tasks during a pause, then runs outputs, timers and inputs in that order', () => {
    const { clock, scheduler, sendInput, loggingTask, done, mattered, matteredCount } =
      createScheduler();
    const resume = scheduler.pause(mattered);
    sendInput('a');
    scheduler.dispatch('timers', loggingTask('timer'));
    scheduler.dispatch('outputs', loggingTask('output'));
    sendInput('b');
    clock.runUntil(10);
    expect([done, matteredCount()]).toEqual([[], 4]);
    resume();
    clock.runUntil(11);
    expect(done).toEqual(['output 10', 'timer 10', 'a 10', 'b 10']);
  });

  it('stays paused until the last of several pauses ends', () => {
    const { clock, scheduler, sendInput, done, mattered } = createScheduler();
    const [first, second] = [scheduler.pause(mattered), scheduler.pause(mattered)];
    sendInput('a');
    first();
    first();
    clock.runUntil(5);
    expect([done, scheduler.isPaused]).toEqual([[], true]);
    second();
    clock.runUntil(5);
    expect([done, scheduler.isPaused]).toEqual([['a 5'], false]);
  });

  it('delays tasks by the sum of all slowdowns, and keeps their order afterwards', () => {
    const { clock, scheduler, sendInput, done, mattered } = createScheduler();
    const heals = [scheduler.slow(10, mattered), scheduler.slow(5, mattered)];
    sendInput('a');
    for (const heal of heals) heal();
    clock.runUntil(3);
    sendInput('b');
    clock.runUntil(15);
    sendInput('c');
    clock.runUntil(20);
    expect(done).toEqual(['a 15', 'b 15', 'c 15']);
  });

  it('queues a delayed task if a pause begins meanwhile', () => {
    const { clock, scheduler, sendInput, done, mattered } = createScheduler();
    scheduler.slow(10, mattered);
    sendInput('a');
    const resume = scheduler.pause(mattered);
    clock.runUntil(30);
    resume();
    clock.runUntil(30);
    expect(done).toEqual(['a 30']);
  });

  it('drops the tasks of a dead process', () => {
    const { clock, scheduler, sendInput, done, mattered } = createScheduler();
    const heal = scheduler.slow(10, mattered);
    sendInput('late');
    const resume = scheduler.pause(mattered);
    sendInput('held');
    resume();
    scheduler.dropTasks();
    heal();
    sendInput('next');
    clock.runUntil(100);
    expect(done).toEqual(['next 0']);
  });
});
