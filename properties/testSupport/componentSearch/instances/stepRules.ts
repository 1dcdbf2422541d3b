/**
 * A step does a random amount of something that is limited or forbidden, at its start or on an
 * event, under each version of the semantics. It must be rejected exactly beyond the limit.
 */
import { createActor, createMachine, enqueueActions, fromCallback, fromTransition } from 'xstate';
import { activity } from '../../../../services/replicated/activities/activity.js';
import { HostedMachine } from '../../../../services/replicated/evaluation/hostedMachine.js';
import { instance } from '../../../../services/replicated/messages/instanceLogic.js';
import {
  DraftedInstance,
  releaseOf,
} from '../../../../services/replicated/testSupport/drafts.fixture.js';
import { checkEqual } from '../../actorSearch/clientWorld.js';
import { type LimitOverrides } from '../../actorSearch/limitOverrides.js';
import { Dice } from '../../runs/dice.js';
import { around, thrownBy, times, withLimits } from './draws.js';

interface Trial {
  /** The limit on `count`. Without one, the trial is forbidden up to `rulesMax`. */
  readonly limit?: keyof LimitOverrides;
  readonly rulesMax?: number;
  readonly needsSystem?: true;
  run(args: any, count: number): unknown;
}

const reducer = fromTransition((state) => state, 0);
const [note, stranger] = [{ type: 'note' }, createActor(reducer)];
const spawning =
  (src: unknown): Trial['run'] =>
  ({ enqueue }, count) =>
    times(count, (n) => enqueue.spawnChild(src, { id: `c${n}` }));
let outsideCount = 0;

const trials: readonly Trial[] = [
  {
    limit: 'timersPerInstanceMax',
    run: ({ enqueue }, count) => times(count, () => enqueue.raise(note, { delay: 1 })),
  },
  { limit: 'delayMsMax', run: ({ enqueue }, delay) => enqueue.raise(note, { delay }) },
  {
    limit: 'bigintDigitsMax',
    run: ({ enqueue }, count) => enqueue.emit({ ...note, n: BigInt('1'.repeat(count)) }),
  },
  { limit: 'activitiesPerInstanceMax', needsSystem: true, run: spawning('work') },
  { limit: 'actorsMax', needsSystem: true, run: spawning('reducer') },
  {
    limit: 'depthMax',
    needsSystem: true,
    run: ({ enqueue }, input) => enqueue.spawnChild('nest', { input }),
  },
  {
    limit: 'keyLengthMax',
    needsSystem: true,
    run: ({ enqueue }, input) => enqueue.spawnChild('link', { input }),
  },
  { needsSystem: true, run: spawning('callback') },
  { run: spawning(fromTransition((state) => state, 1)) },
  { run: ({ enqueue }) => enqueue(() => {}) },
  { run: ({ enqueue }) => enqueue('missing') },
  { run: ({ enqueue }, count) => enqueue.emit({ type: count }) },
  { run: ({ enqueue, self }) => enqueue.emit({ ...note, self }) },
  {
    run: ({ enqueue }, count) =>
      enqueue.sendTo(stranger, note, count % 2 === 0 ? { delay: 1 } : {}),
  },
  {
    needsSystem: true,
    run: ({ enqueue }) => enqueue.spawnChild('keeper', { input: Symbol('no data') }),
  },
  { rulesMax: 2, run: ({ self }) => self.send(note) },
  { rulesMax: 2, run: spawning('work') },
  {
    rulesMax: 2,
    run: ({ enqueue }) => enqueue.assign(({ spawn }: any) => void spawn('work', { id: 'c' })),
  },
  { rulesMax: 2, run: () => Math.random() },
  { rulesMax: 5, run: ({ enqueue }) => enqueue.assign({ n: ++outsideCount }) },
];

function nest(depth: number): any {
  const entry = enqueueActions(
    ({ enqueue, event }: any) =>
      event.input > 1 && enqueue.spawnChild('nest', { input: event.input - 1 }),
  );
  return createMachine({ entry } as never, { actors: depth > 0 ? { nest: nest(depth - 1) } : {} });
}

const children = {
  reducer,
  nest: nest(6),
  keeper: fromTransition(
    (state) => state,
    ({ input }) => input,
  ),
  callback: fromCallback(() => {}),
  link: instance('m', ({ input }: any) => 'k'.repeat(input)),
};

export function playStepRules(dice: Dice): void {
  const [trial, limit, isAtStart] = [dice.pick(trials), dice.between(2, 4), dice.oneIn(3)];
  const [rules, count] = [
    dice.pick(trial.needsSystem ? [4, 7] : [1, 2, 4, 5, 7]),
    around(dice, limit),
  ];
  const actions = enqueueActions((args) => void trial.run(args, count));
  const config = {
    context: {},
    entry: isAtStart ? actions : [],
    on: { act: { actions }, note: {} },
  };
  const machine = createMachine(config as never, {
    actors: { work: activity(async () => {}), ...(trial.needsSystem && children) },
  });
  const machines = new Map([
    ['m', new HostedMachine({ name: 'm', machine, input: () => 0, traps: true })],
  ]);
  withLimits(trial.limit ? { [trial.limit]: limit } : {}, () => {
    const error = thrownBy(() => {
      const drafted = new DraftedInstance({ ...releaseOf(machine), machines }, rules);
      drafted.send(note);
      if (!isAtStart) drafted.send({ type: 'act' });
    });
    const isRejected = trial.limit ? count > limit : rules <= (trial.rulesMax ?? rules);
    checkEqual(
      `whether trial ${trials.indexOf(trial)} is rejected at level ${rules} (${error})`,
      error !== undefined && !(error instanceof TypeError),
      isRejected,
    );
  });
}
