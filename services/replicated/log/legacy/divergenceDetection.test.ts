import { describe, expect, it } from 'vitest';
import { assign, setup } from 'xstate';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { emptyStore } from '../../testSupport/stores.fixture.js';
import { DeterminismCheck } from './determinismCheck.js';
import { DigestChecks, RecentDigests } from './divergenceDetection.js';
import { NotDeterministic } from './nondeterminismGuards.js';

const counter = setup({ types: { context: {} as { count: number } } }).createMachine({
  context: { count: 0 },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) }, look: {} },
});
const add = { type: 'add' };

describe('state digests', () => {
  it('stop a diverged server with an error that has both digests and a remedy', () => {
    const log = new InstancesLog(counter);
    log.send(add);
    const localDigest = log.instances.digest();
    const check = { duty: 'check', index: 1, digest: '0123456789abcdef' };
    log.send(add);
    const applyCheck = () => log.apply(check);
    expect(applyCheck).toThrow(CannotApply);
    expect(applyCheck).toThrow(expect.objectContaining({ code: 'RAFT_DIVERGED' }));
    for (const fragment of [localDigest, check.digest, 'entry 1', 'leader of term 1', 'folder']) {
      expect(applyCheck).toThrow(fragment);
    }
  });

  it('are kept for a limited number of commands, and cleared by a snapshot', () => {
    const digests = new RecentDigests(4);
    for (let index = 1; index <= 6; index++) digests.record(index, { low: index, high: -index });
    expect(digests.lastIndex).toBe(6);
    expect([2, 3, 6, 7].map((index) => digests.get(index))).toEqual([
      undefined,
      { low: 3, high: -3 },
      { low: 6, high: -6 },
      undefined,
    ]);
    digests.clear();
    expect([digests.lastIndex, digests.get(6), digests.get(0)]).toEqual([0, undefined, undefined]);
    const log = new InstancesLog(counter);
    log.send(add);
    log.instances.restore(new InstancesLog(counter).instances.snapshot());
    expect(() => log.apply({ duty: 'check', index: 1, digest: 'another' })).not.toThrow();
  });
});

it('a step whose repetition sends another event to an activity is not deterministic', () => {
  const sending = (type: string) => () =>
    ({
      state: {},
      effects: [],
      emitted: [],
      activityEvents: [{ actor: 1, event: { type } }],
    }) as never;
  const repeatWith = (type: string) => () =>
    new DeterminismCheck().run('kind', sending('a'), () => sending(type));
  expect(repeatWith('a')).not.toThrow();
  expect(repeatWith('b')).toThrow(NotDeterministic);
});

it.each([false, true])(
  'a digest is due only if the switch lacks one (has one: %s)',
  (hasDigest) => {
    const checks = new DigestChecks({ getStore: emptyStore, wallMs: () => 0 });
    checks.onCommand(1);
    expect(checks.dueCommand()).toBeUndefined();
    checks.requireDigest();
    if (hasDigest) checks.onDigest({ kind: 'check', index: 1, digest: '' }, 1, 'ignored');
    expect(checks.dueCommand()?.kind).toBe(hasDigest ? undefined : 'check');
  },
);

it('the leader of a log without seals proposes one digest after the switch', () => {
  const leader = new InstancesLog(counter);
  leader.send(add);
  leader.adoptNewestSemantics().becomeLeader();
  expect(leader.proposed).toEqual([{ duty: 'check', index: 2, digest: leader.instances.digest() }]);
  leader.commit().send(add);
  leader.clock.advance(60_000);
  expect(leader.proposed).toEqual([]);
});

it('a replay that differs takes no snapshot, and stops at its end or the first seal', () => {
  const store = emptyStore(4);
  const checks = new DigestChecks({
    getStore: () => store,
    wallMs: () => 0,
  });
  checks.onCommand(1);
  checks.onDigest({ kind: 'check', index: 1, digest: 'other' }, 1, 'replayed');
  checks.beforeEntry();
  expect(checks.isVerified(false)).toBe(false);
  const diverged = expect.objectContaining({ code: 'RAFT_DIVERGED' });
  expect(() => checks.assertReplayMatches()).toThrow(diverged);
  store.semanticsLevel = 5;
  expect(() => checks.beforeEntry()).toThrow(diverged);
});
