import { describe, expect, it } from 'vitest';
import { createMachine, spawnChild, stopChild } from 'xstate';
import { capabilities } from '../../../../actors/capabilities.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import { activity } from '../activity.js';
import { instance } from './instanceLogic.js';

const invoke = { id: 'job', src: 'child' };
const spawn = spawnChild('child', { id: 'job' });

/** The parts of a parent's chart: of its root, its first state, and its final state. */
interface Parent {
  readonly root?: object;
  readonly busy?: object;
  readonly over?: object;
}

/** Starts the parent `m/k`. Its child has an activity, a timer, and a spawned child of its own. */
async function start({ root, busy, over }: Parent, childOn: object = {}, level?: number) {
  const signals: AbortSignal[] = [];
  const work = activity(({ signal }) => new Promise(() => void signals.push(signal)));
  const child = createMachine({
    context: { parcel: 7 },
    entry: spawnChild(instance('grandchild', 'k'), { id: 'own' }),
    initial: 'waiting',
    on: childOn,
    states: { waiting: { invoke: { src: work }, after: { 2_000: 'sent' } }, sent: {} },
  } as never);
  const actors = { child: instance('child', 'k') };
  const inner = createMachine({ entry: spawn }, { actors });
  const m = createMachine(
    {
      initial: 'busy',
      on: { leave: '.idle', end: '.over', stop: { target: '.over', actions: stopChild('job') } },
      states: { busy: { ...busy }, idle: {}, over: { type: 'final', ...over } },
      ...root,
    } as never,
    { actors: { ...actors, inner, other: createMachine({}) } } as never,
  );
  const codeOf = (options: object = {}) =>
    replicate({ m, child, grandchild: createMachine({}) }, { finalKeptMs: 9_000, ...options });
  const code = codeOf();
  const jobs = await new Jobs().serve(level === undefined ? code : atLevel(level, code));
  await jobs.start('k');
  const admin = actorAdmin(jobs.deployment.connection);
  const logicOf = (machine: string): any =>
    code.actor(jobs.deployment.connection, machine as never, 'k');
  const show = (machine: string) => jobs.settle(admin.describe({ machine, key: 'k' }));
  /** Sends an event to the parent, or forgets it. Returns the child after its timer was due. */
  const run = async (type?: string) => {
    if (type)
      await jobs.settle(type === 'forget' ? logicOf('m').forget() : logicOf('m').execute({ type }));
    await jobs.deployment.wait(2_500);
    return show('child');
  };
  return { jobs, admin, signals, codeOf, logicOf, show, run };
}

const stopped = { status: 'done', value: 'waiting' };
const ranOn = { status: 'active', value: 'sent' };

describe('a child whose chart does not name @cancelled', () => {
  it.each<[string, Parent, string]>([
    ['its invoking state is left', { busy: { invoke } }, 'leave'],
    ['its invoking state is left for a final one', { busy: { invoke } }, 'end'],
    ['the root that invokes it ends', { root: { invoke } }, 'end'],
    ['the last step of its parent has stopChild', { busy: { entry: spawn } }, 'stop'],
    ['its parent is forgotten', { busy: { entry: spawn } }, 'forget'],
    ['the actor that has spawned it stops', { busy: { invoke: { src: 'inner' } } }, 'leave'],
  ])('stops with its timers, activities and children if %s', async (_, parent, event) => {
    const { run, show, signals } = await start(parent);
    expect(await run(event)).toMatchObject({ ...stopped, context: { parcel: 7 } });
    expect(signals.map(({ reason }) => reason.code)).toEqual(['ACTIVITY_CANCELLED']);
    expect(await show('grandchild')).toMatchObject({ status: 'done' });
  });

  it.each<[string, Parent]>([
    ['spawned earlier', { busy: { entry: spawn } }],
    ['spawned in the last step', { over: { entry: spawn } }],
    ['invoked by the final state', { over: { invoke } }],
    ['replaced under its id', { busy: { entry: [spawn, spawnChild('other', { id: 'job' })] } }],
  ])('outlives the end of its parent if it was %s', async (_, parent) => {
    expect(await (await start(parent)).run('end')).toMatchObject(ranOn);
  });

  it.each<[string, Parent, object]>([
    ['stops if it was invoked', { busy: { invoke } }, stopped],
    ['runs on if it was spawned', { busy: { entry: spawn } }, ranOn],
  ])('%s, and a deploy ends its parent', async (_, parent, expected) => {
    const { jobs, codeOf, run } = await start(parent);
    const migrate = (old: any) => (old.machine === 'm' ? { ...old, value: 'over' } : old);
    await jobs.deployment.deploy(codeOf({ version: 2, migrate }));
    expect(await run()).toMatchObject(expected);
  });

  it('stops once it is resumed', async () => {
    const { jobs, admin, logicOf, run } = await start({ busy: { invoke } });
    await jobs.settle(admin.pause({ machine: 'child', key: 'k' }));
    await jobs.settle(logicOf('m').execute({ type: 'leave' }));
    await jobs.settle(admin.resume({ machine: 'child', key: 'k' }));
    expect(await run()).toMatchObject(stopped);
  });

  it('is finished for clients, stays so in a deploy, and expires', async () => {
    const { jobs, codeOf, logicOf, run, show } = await start({ busy: { invoke } });
    const result = logicOf('child').result();
    await run('leave');
    expect(await jobs.settle(result)).toMatchObject({ ...stopped, output: undefined });
    await expect(jobs.settle(logicOf('child').execute({ type: 'sign' }))).rejects.toMatchObject({
      reason: 'ended',
    });
    await jobs.deployment.deploy(codeOf({ version: 2 }));
    expect(await show('child')).toMatchObject(stopped);
    await jobs.deployment.wait(9_000);
    expect([await show('child'), await show('m')]).toMatchObject([null, { value: 'idle' }]);
  });

  it('runs on below feature level 10', async () => {
    const { run } = await start({ busy: { invoke } }, {}, capabilities.stoppedChildren - 1);
    expect(await run('leave')).toMatchObject(ranOn);
  });
});

it.each([
  ['@cancelled', ranOn],
  ['*', stopped],
])('a cancelled child with a transition for %s ends up as %j', async (type, expected) => {
  const { run } = await start({ busy: { invoke } }, { [type]: {} });
  expect(await run('leave')).toMatchObject(expected);
});

it.each([
  [9, '*', ['child', 'grandchild']],
  [9, '@cancelled', ['grandchild']],
  [10, '*', undefined],
])(
  'the check of a deploy at level %i, with a transition for %s, lists %j',
  async (level, type, names) => {
    const { jobs, admin, codeOf } = await start({ busy: { invoke } }, { [type]: {} }, level);
    expect((await jobs.settle(findUnfitInstances(codeOf(), admin))).stoppingChildren).toEqual(
      names,
    );
  },
);
