import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { job } from './job.js';
import type { JobEvent } from './jobContext.js';
import { jobProgress, leftOut } from './jobProgress.js';

function progressAfter(...events: readonly JobEvent[]) {
  const actor = createActor(job).start();
  for (const event of events) actor.send(event);
  const snapshot = actor.getSnapshot();
  return jobProgress(snapshot, snapshot.context.submittedMs + 500);
}

const submit = { type: 'submit', plan: examplePlan({ files: 3, reduceCount: 2 }) } as const;
const ask = { type: 'ask', worker: 'one' } as const;

describe('the progress of a job', () => {
  it('is counted by stage', () => {
    const { state, stages, mappedBytes, inputBytes, elapsedMs } = progressAfter(
      submit,
      ask,
      { type: 'report', token: 1 },
      ask,
    );
    expect([state, mappedBytes, inputBytes, elapsedMs]).toEqual(['mapping', 1, 3, 500]);
    expect(stages).toEqual([
      { stage: 'mapping', waiting: 1, running: 1, done: 1 },
      { stage: 'reducing', waiting: 2, running: 0, done: 0 },
    ]);
  });

  it('keeps the counts after the job ends', () => {
    const events = [1, 2, 3, 4, 5, 6].flatMap((token): JobEvent[] => [
      ask,
      { type: 'report', token },
    ]);
    const { state, stages } = progressAfter(submit, ...events);
    expect(state).toBe('done');
    expect(stages.map(({ done }) => done)).toEqual([3, 2]);
  });

  it('is empty before submission', () => {
    expect(progressAfter()).toMatchObject({ state: 'waiting', inputBytes: 0, elapsedMs: 0 });
  });

  it('reports the location and reason of skipped input', () => {
    const plan = examplePlan({ files: 2, attemptsMax: 1, isSkipping: true });
    const actor = createActor(job).start();
    actor.send({ type: 'submit', plan });
    actor.send(ask);
    actor.send({ type: 'failed', token: 1, reason: 'no good' });
    const { context } = actor.getSnapshot();
    expect(leftOut(context)).toEqual([{ name: 'f0', from: 0, to: 1, reason: 'no good' }]);
  });
});
