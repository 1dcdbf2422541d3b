import { expect, it, vi } from 'vitest';
import { RaftError } from '../../../actors/raftError.js';
import { RecipeClient } from './recipeClient.js';

it.each([
  ['RAFT_TIMEOUT', 'unknown', 'confirmed'],
  ['RAFT_STOPPED', 'notDone', 'failed'],
  ['RAFT_APPLY_THREW', 'done', 'failed'],
] as const)(
  'after %s with the outcome %s, an event ends as %s',
  async (code, outcome, expected) => {
    const execute = vi
      .fn(async () => ({ snapshot: 'confirmed' }))
      .mockRejectedValueOnce(new RaftError(code, outcome, 'failed'));
    const call = new RecipeClient({}).executeWithRetry({ execute } as never, { type: 'renew' });
    expect(
      await call.then(
        ({ snapshot }) => snapshot,
        (error: Error) => error.message,
      ),
    ).toBe(expected);
  },
);
