import { beforeEach, describe, expect, it } from 'vitest';
import { fromCallback } from 'xstate';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { claimActivities } from '../../log/applying/activityClaims.js';
import { type ActivityOptions, type AnyConcurrency, activity } from '../../step/activity.js';
import { emptyStore, putActivity, scriptedLeader } from '../../testSupport/stores.fixture.js';
import { ActivityRunner } from './activityRunner.js';
import { RatePolicy } from './ratePolicy.js';

const sliceLength = 4;

beforeEach(() => overrideLimits({ tasksPerSliceMax: sliceLength }));

/**
 * Elects a leader of `count` activities `work`, which are stored youngest first, and of one later
 * activity `rare` with a rate limit. `meter.work` counts the calls that the runner makes for them.
 */
function elect(
  count: number,
  options: ActivityOptions<AnyConcurrency>,
  fieldsOf: (index: number) => object = () => ({}),
) {
  const [store, leader, meter] = [emptyStore(), scriptedLeader(), { work: 0 }];
  const rareOptions = { rate: { limit: 1, periodMs: 1_000 } };
  const events: string[] = [];
  const logics: Record<string, any> = {
    work: activity(async () => {}, options),
    rare: activity(async () => {}, rareOptions),
    listener: fromCallback(({ receive }) => receive(({ type }) => events.push(type))),
  };
  const [server, { clock }] = [{ code: { version: 1 } }, leader];
  for (let number = count; number > 0; number--) putActivity(store, number, fieldsOf(number));
  putActivity(store, count + 1, { source: 'rare' });
  const counted =
    <Args extends unknown[], Result>(run: (...args: Args) => Result) =>
    (...args: Args): Result => {
      meter.work++;
      return run(...args);
    };
  const schedule = clock.schedule.bind(clock);
  clock.schedule = (ms, run) => counted(schedule(ms, run));
  const runner = new ActivityRunner({
    leaderContext: leader.leaderContext,
    getStore: counted(() => store),
    getLogTimeMs: counted(() => 0),
    knownWorkers: new Map(),
    logicOf: counted((_, source) => logics[source]),
    ratePolicyOf: (logic) =>
      logic === logics['rare']
        ? new RatePolicy(rareOptions.rate, 'rare', Infinity)
        : new RatePolicy(options.rate!, 'work', Infinity),
    getCode: () => server.code as never,
    hasCode: () => true,
    replacesWorkers: false,
    isDraining: () => false,
    onAttemptEnded: () => {},
    intercept: ({ logic }) => logic !== logics['listener'],
  });
  const claimed: number[] = [];
  /** Runs one turn, in which several entries are applied, and returns the work since the last. */
  const turn = (): number => {
    clock.turn();
    for (let entry = 0; entry < 3; entry++) runner.reconcile();
    const [command] = leader.pending;
    if (command?.kind === 'claim') {
      const entry = { term: 1, index: store.revision, at: 0 };
      for (const pending of claimActivities(store, command, entry)) {
        claimed.push(pending.activity.number);
        runner.start(pending);
      }
      // `end` would also run all later turns.
      const settle = clock.settle.bind(clock);
      clock.settle = () => {};
      leader.end();
      clock.settle = settle;
    }
    const { work } = meter;
    meter.work = 0;
    return work;
  };
  /** Runs turns until the runner rests, and returns the work of the longest. */
  const longestTurn = (): number => {
    let longest = turn();
    while (clock.deferred + leader.pending.length > 0) longest = Math.max(longest, turn());
    return longest;
  };
  return { runner, server, clock, claimed, events, turn, longestTurn };
}

const rate = { limit: 1, periodMs: 1_000 };
const ownInput = (number = 0) => ({ input: number });

describe.each([
  ['a slot', { concurrency: 1 }, undefined],
  ['the slot of their key', { concurrency: { key: String, limit: 1, total: 1 } }, ownInput],
  ['a token', { rate }, undefined],
  ['a slot, with a token each', { rate: { ...rate, key: String }, concurrency: 1 }, ownInput],
  ['a retry', {}, () => ({ notBeforeMs: 5_000 })],
] as const)('with activities that wait for %s', (_, options, fieldsOf) => {
  it('no turn of an election, a deploy or a step down grows with their number', () => {
    const [few, many] = [10, 40].map((sliceCount) => {
      const { runner, server, longestTurn } = elect(sliceCount * sliceLength, options, fieldsOf);
      const election = longestTurn();
      server.code = { version: 2 };
      const deploy = longestTurn();
      runner.stop();
      return [election, deploy, longestTurn()];
    });
    for (const [phase, work] of many!.entries()) expect(work).toBeLessThanOrEqual(few![phase]!);
  });

  it('a leader that steps down in the middle of a deploy leaves no timer', () => {
    const { runner, server, clock, turn, longestTurn } = elect(40, options, fieldsOf);
    longestTurn();
    server.code = { version: 2 };
    turn();
    runner.stop();
    clock.settle();
    expect(clock.timers).toBe(0);
  });
});

it.each([{ concurrency: 1 }, { rate }])(
  'with %j, the oldest activity starts first though it is read last, and others do not wait for it',
  (options) => {
    const { claimed, turn, longestTurn } = elect(40, options);
    for (let n = 0; n < 3; n++) turn();
    expect(claimed).toEqual([41]);
    longestTurn();
    expect(claimed).toEqual([41, 1]);
  },
);

it('the attempt of a worker has its slot from the first turn on', () => {
  const claim = { term: 0, token: 7, worker: 'w' };
  const { runner, claimed, longestTurn } = elect(40, { concurrency: 1 }, (number) =>
    number === 2 ? { claim } : {},
  );
  // The other slot is that of `rare`.
  expect(runner.runningCount).toBe(2);
  longestTurn();
  expect(claimed).toEqual([41]);
});

it('an event for an unread activity waits for its attempt', () => {
  const { runner, events, longestTurn } = elect(12, {}, () => ({ source: 'listener' }));
  runner.send(1, { type: 'early' });
  longestTurn();
  expect(events).toEqual(['early']);
});
