import { describe, expect, it } from 'vitest';
import { RaftError } from './raftError.js';

describe('RaftError', () => {
  it('is an Error with a code, an outcome, a leader and a cause', () => {
    const cause = new Error('EIO');
    const error = new RaftError('RAFT_STORE_FAILED', 'unknown', 'the disk failed', {
      leaderId: 'b',
      cause,
    });
    expect(error).toBeInstanceOf(Error);
    expect(String(error)).toBe('RaftError: the disk failed');
    expect(error).toMatchObject({ code: 'RAFT_STORE_FAILED', outcome: 'unknown', leaderId: 'b' });
    expect(error.cause).toBe(cause);
  });

  it('has no leader and no cause by default', () => {
    const error = new RaftError('RAFT_TIMEOUT', 'notDone', 'late');
    expect(error.leaderId).toBeUndefined();
    expect('cause' in error).toBe(false);
  });
});
