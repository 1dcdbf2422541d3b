/** Tests of the invariant that checks why transitions are unreachable. */
import { describe, expect, it } from 'vitest';
import { ScriptedDiskRun } from '../../testSupport/runs/scriptedDiskRun.js';
import { unreachableAreNotTaken } from './unreachableTransitions.js';

const transfer = { to: 'b', sinceMs: 0, isTold: false };
const leading = (overrides: object = {}) => ({
  leadership: { transfer: undefined, ...overrides } as never,
});
const timeoutNow = (term: number) =>
  ({ type: 'TimeoutNowRequest', from: 'b', atMs: 0, term }) as const;
const proposal = { type: 'ClientRequest', proposals: [], wallMs: 0, atMs: 0 } as const;
const stored = { type: 'snapshotStored', snapshot: undefined as never, atMs: 0 } as const;

function started(): ScriptedDiskRun {
  const run = new ScriptedDiskRun(unreachableAreNotTaken);
  run.starts('a', { term: 3 });
  return run;
}

describe('Unreachable Lines', () => {
  it('is violated by a TimeoutNow for a term that the server has not seen', () => {
    const run = started();
    expect(run.steps('a', {}, timeoutNow(3))).toBeUndefined();
    expect(run.steps('a', {}, timeoutNow(2))).toBeUndefined();
    expect(run.watch.sometimes).toEqual({ 'TimeoutNow arrived with a known term': 2 });
    expect(run.steps('a', {}, timeoutNow(4))).toMatch(/term 4, but is in term 3/u);
  });

  it('allows that for a server whose folder was replaced', () => {
    const run = started();
    run.watch.folderReplaced!('a');
    expect(run.steps('a', {}, timeoutNow(4))).toBeUndefined();
  });

  it('is violated by a proposal during a leadership transfer', () => {
    const run = started();
    run.steps('a', leading());
    expect(run.steps('a', leading({ transfer }), proposal)).toBeUndefined();
    expect(run.steps('a', {}, proposal)).toMatch(/transfer to b/u);
  });

  it('is violated when a leader stores a received snapshot', () => {
    const run = started();
    expect(run.steps('a', {}, stored)).toBeUndefined();
    run.steps('a', leading());
    expect(run.steps('a', {}, stored)).toMatch(/leads/u);
  });
});
