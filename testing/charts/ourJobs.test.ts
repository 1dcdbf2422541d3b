/** Model-based tests of the MapReduce machines as servers host them, over every transition. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { job } from '../../services/mapReduce/job/job.js';
import type { JobEvent } from '../../services/mapReduce/job/jobContext.js';
import { board } from '../../services/mapReduce/job/jobQueue.js';
import { examplePlan } from '../../services/mapReduce/testSupport/examplePlan.fixture.js';
import { slow } from '../../testSupport/sampling.js';
import { hostedSut, logTimeMs } from '../testSupport/hostedSut.fixture.js';
import { testPaths } from './testPaths.js';

beforeEach(() => void vi.spyOn(Date, 'now').mockReturnValue(logTimeMs));
afterEach(() => void vi.restoreAllMocks());

describe('a hosted instance matches its machine on every transition', () => {
  it('for a job', slow, async () => {
    const plan = examplePlan({ files: 2, reduceCount: 1, attemptsMax: 2 });
    const coverage = await testPaths(job, {
      sut: () => hostedSut(job),
      events: ({ context: { lastToken } }): readonly JobEvent[] => [
        { type: 'submit', plan },
        { type: 'ask', worker: 'ann' },
        { type: 'ask', worker: 'bob' },
        { type: 'report', token: lastToken },
        { type: 'failed', token: lastToken, reason: 'it fell' },
        { type: 'cancel' },
      ],
      abstract: ({ value, context: { doneCount, next, again, attempts, failures } }) =>
        JSON.stringify([value, doneCount, next, again, attempts.map((a) => a.worker), failures]),
      cover: 'lines',
    });
    expect(coverage.isWhole).toBe(true);
  });

  it('for a board', async () => {
    await testPaths(board, {
      sut: () => hostedSut(board),
      events: () =>
        ['a', 'b'].flatMap((name): { type: 'post' | 'remove'; job: string }[] => [
          { type: 'post', job: name },
          { type: 'remove', job: name },
        ]),
    });
  });
});
