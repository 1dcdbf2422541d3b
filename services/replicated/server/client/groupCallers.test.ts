/** Tests which calls are repeated when the client of a group that has left is stopped. */
import { expect, it } from 'vitest';
import { RaftError } from '../../../../actors/raftError.js';
import { groupCallers } from './groupCallers.js';

it.each([
  ['watch', 'RAFT_STOPPED', 'notDone', true, 'repeated'],
  ['query', 'RAFT_STOPPED', 'unknown', true, 'repeated'],
  ['execute', 'RAFT_STOPPED', 'notDone', true, 'repeated'],
  ['execute', 'RAFT_STOPPED', 'unknown', true, 'rejected'],
  ['query', 'RAFT_STOPPED', 'notDone', false, 'rejected'],
  ['query', 'RAFT_TIMEOUT', 'notDone', true, 'rejected'],
] as const)(
  '%s after %s (%s, replaced: %s) is %s',
  async (method, code, outcome, isReplaced, end) => {
    const errors = [new RaftError(code, outcome, 'rejected')];
    const call = () =>
      errors.length > 0 ? Promise.reject(errors.pop()!) : Promise.resolve('repeated');
    const groups = groupCallers({ names: () => ['a'], call, isReplaced: () => isReplaced });
    expect(await groups['b']![method]({}).catch((error: Error) => error.message)).toBe(end);
  },
);
