import { describe, expect, it } from 'vitest';
import { firstEntry } from '../actors/bootstrap.js';
import { withGuardOutcomes } from './guardOutcomes.js';
import { server } from './server.js';
import { noSnapshot } from './state/context.js';
import { logStart } from './state/log.js';
import { defaultSettings } from './state/settings.js';
import { createStepper } from './stepper.js';

const input = {
  id: 's1',
  settings: defaultSettings,
  currentTerm: 1,
  votedFor: undefined,
  base: logStart,
  snapshot: noSnapshot,
  nowMs: 0,
  entries: [firstEntry({ s1: '', s2: '', s3: '' })],
};

describe('guard outcomes', () => {
  it('list the evaluated guards in order', () => {
    const evaluated: [string, boolean][] = [];
    const machine = withGuardOutcomes(server, ({ guard, holds }) => evaluated.push([guard, holds]));
    const { stepper } = createStepper(input, machine);
    evaluated.length = 0;
    stepper.step({
      type: 'AppendEntriesRequest',
      from: 's2',
      atMs: 0,
      term: 1,
      prevLogIndex: 7,
      prevLogTerm: 1,
      entries: [],
      leaderCommit: 0,
      round: 0,
      sentMs: 0,
    });
    expect(evaluated).toEqual([
      ['isNewerTerm', false],
      ['isStale', false],
      ['hasNoRoom', false],
      ['logOk', false],
    ]);
  });

  it('do not affect the server’s behaviour', () => {
    const traced = createStepper(
      input,
      withGuardOutcomes(server, () => {}),
    );
    const plain = createStepper(input);
    const timeout = { type: 'timer.election', atMs: 300 } as const;
    expect(traced.stepper.step(timeout)).toEqual(plain.stepper.step(timeout));
    expect(traced.stepper.snapshot.value).toEqual(plain.stepper.snapshot.value);
  });
});
