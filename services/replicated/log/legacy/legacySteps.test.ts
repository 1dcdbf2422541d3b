import { expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, emit, enqueueActions } from 'xstate';
import { activity } from '../../step/activity.js';
import { HostedMachine } from '../../step/evaluation/hostedMachine.js';
import { versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { legacySteps } from './legacySteps.js';
import { SingleActorStepper } from './singleActorStepper.js';

const context = { at: 0, seed: 1 };
const state = { status: 'active', value: {}, context: {} } as const;

function begin(level: number, config: object, traps?: boolean) {
  const machine = createMachine(config as never);
  const hosted = new HostedMachine({ name: 'm', machine, input: () => undefined, traps });
  return legacySteps(level).runnerOf(hosted).begin('k', context);
}

it.each([1, 2, 4, 5])('rules %i have only the parts of a step that their release had', (level) => {
  const steps = legacySteps(level);
  const [text, delivery] = ['x'.repeat(2 ** 14), { event: {} }];
  const sinceRules5 = [
    steps.mark(text) !== text,
    steps.copy(delivery) !== delivery,
    steps.digestOf(text) !== undefined,
  ];
  expect(sinceRules5).toEqual(Array(3).fill(level >= 5));
  const timer = { id: 't', dueMs: 1, number: 1, event: null };
  expect(steps.addTimer([timer], { ...timer, number: 2 })).toHaveLength(level === 1 ? 1 : 2);
  const store = expect(() => steps.assertStorable({ ...state, status: 'error' }));
  (level === 1 ? store.not : store).toThrow();
});

it.each([
  [2, ['from 1 at 9']],
  [4, ['from 1 at 0']],
  [5, ['from 1 at 0', 'from 2 at 0']],
])('under rules %i, a state that skips a version in Tokyo migrates %j', (level, expected) => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const calls: string[] = [];
  const earlier = versionCodeOf(createMachine({}), 2, (old, from) => {
    calls.push(`from ${from} at ${new Date().getHours()}`);
    return old;
  });
  const versionCode = { ...earlier, version: 3, traps: false, earlier };
  legacySteps(level).migrateForStep(versionCode, { address: 'm/k', state, from: 1 }, context);
  expect(calls).toEqual(expected);
});

it.each([
  [false, 1],
  [undefined, 2],
])('with traps: %s, the first start runs %i times', (traps, count) => {
  const createContext = vi.fn(() => ({}));
  begin(4, { context: createContext }, traps);
  expect(createContext).toHaveBeenCalledTimes(count);
});

it('a trap says that an older server is its cause', () => {
  const entry = assign(() => ({ at: Date.now() }));
  expect(() => begin(2, { entry }, true)).toThrow('from raftchart, while');
});

const work = activity(async () => {});

it.each<[string, unknown]>([
  ['an emitted event.run: a function', emit({ type: 'done', run() {} })],
  [
    'child actor c would run',
    enqueueActions(({ enqueue }: any) => {
      enqueue.spawnChild(work, { id: 'c' });
      enqueue.stopChild('c');
    }),
  ],
])('a single actor refuses a step: %s', (message, actions) => {
  const stepper = new SingleActorStepper(createMachine({ on: { go: { actions } } } as never));
  const base = { key: 'k', state, timers: [], activities: [] };
  expect(() => stepper.deliver(base, { type: 'go' })).toThrow(message);
});

it('a single actor that ends at once starts no activity', () => {
  const config = { invoke: { src: work }, initial: 'end', states: { end: { type: 'final' } } };
  expect(begin(2, config).started).toEqual([]);
});
