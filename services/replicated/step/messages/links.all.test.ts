import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  raise,
  sendTo,
  setup,
  spawnChild,
  stopChild,
  toPromise,
} from 'xstate';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { mayStep } from '../../log/results/seals.js';
import { copyJson } from '../../model/packing/pack.js';
import { messageLimits } from '../../model/state/outbox.js';
import { replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Deployment } from '../../testSupport/deployment.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { activity } from '../activity.js';
import { instance } from './instanceLogic.js';
import { sendToInstance } from './sendToInstance.js';

const note: any = assign(({ context, event }: any) => ({
  seen: [
    ...context.seen,
    event.error ??
      (event.type === '@lateOutput' ? ['late', event.output] : (event.reason ?? event.output)),
  ],
}));

beforeEach(() => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  return () => warn.mockRestore();
});

/** Starts the parent `p`, which invokes the child `c` after the event `go`. */
async function start(invoke: object = {}, level?: number) {
  const broken = new Set<string>();
  const check = (name: string) => {
    if (broken.has(name)) throw Object.assign(new Error('broken'), { code: 'BROKEN', name });
    return true;
  };
  const child = createMachine({
    context: ({ input }: any) => ({ input, isValid: check('start') }),
    initial: 'open',
    on: {
      '@cancelled': '.cancelled',
      tell: { actions: sendToInstance('parent', 'p', { type: 'leave' }) },
      close: { actions: sendToInstance('parent', 'p', { type: 'end' }) },
    },
    states: {
      open: { on: { finish: 'closing' } },
      closing: {
        after: { 1: { actions: assign({ isValid: () => check('child') }), target: 'closed' } },
      },
      cancelled: { on: { finish: 'closed' } },
      closed: { type: 'final' },
    },
    output: ({ context, self }) => (context.input === 'self' ? self : context.input),
  });
  const parentWith = (changes: object | undefined) => {
    const src = instance('child', 'c');
    const ended = { target: 'idle', actions: note };
    return createMachine({
      context: { seen: [] },
      initial: 'idle',
      on: {
        '@undelivered': { actions: note },
        '@lateOutput': { actions: note },
        end: '.over',
        ping: { actions: sendToInstance('child', 'c', { type: 'finish' }, { create: false }) },
        spawn: { actions: spawnChild(instance('child'), { id: 'same' }) },
      },
      states: {
        idle: { on: { go: 'waiting' } },
        waiting: {
          invoke: changes
            ? { id: 'job', src, input: new Set([1n]), onDone: ended, onError: ended, ...changes }
            : [],
          after: { 60: { guard: () => check('parent') } },
          on: { leave: 'idle', finish: { actions: sendTo('job', { type: 'finish' }) } },
        },
        over: { type: 'final' },
      },
    } as never);
  };
  const errors: unknown[] = [];
  const onActionError = (error: unknown) => void errors.push(error);
  const machines = replicate(
    { parent: parentWith(invoke), child },
    { create: { parent: true, child: true }, onActionError },
  );
  const deployment = new Deployment(level ? atLevel(level, machines) : machines, 1);
  const admin = actorAdmin(deployment.connection);
  const nameOf = (key: string) => ({ machine: key === 'p' ? 'parent' : 'child', key });
  const logicOf = (key: string): any =>
    machines.actor(deployment.connection, nameOf(key).machine as never, key);
  const show = async (key: string) => (await deployment.settle(admin.describe(nameOf(key))))!;
  return {
    broken,
    errors,
    /** Returns the last two steps. */
    history: async (key: string) =>
      (await deployment.settle(admin.history(nameOf(key))))!.entries.slice(-2),
    deployment,
    show,
    child,
    parentWith,
    /** Runs steps such as `p go`, which sends an event, and `retry c`. */
    run: async (...steps: string[]) => {
      for (const [first, second] of steps.map((step) => step.split(' ') as [string, string])) {
        const isEvent = first.length === 1;
        await deployment.settle(
          isEvent
            ? logicOf(first).execute({ type: second }, { rejectUnhandled: false })
            : admin[first as 'retry'](nameOf(second)),
        );
        await deployment.wait(100);
      }
    },
    seen: async () => (await deployment.settle<any>(logicOf('p').read())).context.seen,
    children: async () => (await deployment.settle(admin.list({ machine: 'child' }))).instances,
  };
}

const output = new Set([1n]);

describe('a child instance', () => {
  it('gets its input and events, and its output arrives', async () => {
    const { run, seen, show } = await start();
    await run('p go');
    expect((await show('p')).children).toMatchObject([
      { instance: { machine: 'child', key: 'c' } },
    ]);
    expect((await show('c')).parent).toEqual({ machine: 'parent', key: 'p' });
    await run('p finish', 'forget c');
    expect(await seen()).toEqual([output]);
  });

  it.each([
    [undefined, { key: 'c' }],
    ['self', { sessionId: 'x:0' }],
  ])('with the input %s gives the output %j', async (input, expected) => {
    const { run, seen } = await start({ input });
    await run('p go', 'p finish');
    expect(await seen()).toEqual([expected]);
  });

  it.each([[['p leave']], [['p end']], [['forget p']], [['pause c', 'p leave', 'resume c']]])(
    'is cancelled after %j',
    async (steps) => {
      const { run, show } = await start();
      await run('p go', ...steps);
      expect((await show('c')).value).toBe('cancelled');
    },
  );

  it('gets a new key by default, and is cancelled even if another has taken its id', async () => {
    const { run, children } = await start();
    await run('p spawn', 'p spawn', 'p end');
    const expected = { key: expect.stringMatching(/^p-\w{16}$/u), value: 'cancelled' };
    expect(await children()).toMatchObject([expected, expected]);
  });

  it.each([
    ['', ['c hello', 'p go'], 'INSTANCE_EXISTS', 'exists already'],
    ['', ['c hello', 'pause c', 'p go'], 'INSTANCE_EXISTS', 'exists already'],
    ['', ['p go', 'forget c'], 'INSTANCE_FORGOTTEN', 'was forgotten'],
    ['start', ['p go'], 'INSTANCE_FAILED', 'cannot start: broken'],
    ['child', ['p go', 'p finish'], 'INSTANCE_FAILED', 'has failed: broken'],
  ])('with a broken "%s" reports once after %j: %s', async (name, steps, code, problem) => {
    const { run, seen, broken } = await start();
    broken.add(name);
    await run(...steps);
    broken.clear();
    await run('retry c');
    const cause = name && { cause: { name, message: 'broken', code: 'BROKEN' } };
    const error = { name: 'Error', message: `child/c ${problem}`, machine: 'child', key: 'c' };
    // The repaired child finishes, although its parent has gone on.
    const late = name === 'child' ? [['late', output]] : [];
    const [failure, ...others] = await seen();
    expect(failure).toBeInstanceOf(Error);
    expect([copyJson(failure), ...others]).toEqual([{ ...error, code, ...cause }, ...late]);
  });

  it('is cancelled if the nested machine that has invoked it throws', async () => {
    const src = createMachine({
      invoke: { src: instance('child', 'c') },
      on: { finish: { actions: assign(() => JSON.parse('')) } },
    });
    const { run, show } = await start({ src });
    await run('p go', 'p finish');
    expect([(await show('c')).value, (await show('p')).children]).toEqual(['cancelled', []]);
  });

  it('reports although the outbox is full', async () => {
    const { run, seen } = await start();
    await run('p go');
    const original = { ...messageLimits };
    onTestFinished(() => void Object.assign(messageLimits, original));
    Object.assign(messageLimits, { outboxLengthForRepliesMax: 0 });
    await run('c finish');
    expect(await seen()).toEqual([output]);
  });

  it('does not report to a later parent with the same key', async () => {
    let count = 0;
    const { run, seen } = await start({ src: instance('child', () => 'cd'[count]!) });
    await run('p go', 'pause c', 'forget p');
    count++;
    await run('p go', 'forget c');
    expect(await seen()).toEqual([]);
  });
});

describe('an output that a parent has stopped waiting for', () => {
  const returned = { type: '@lateOutput', machine: 'child', key: 'c' };

  it.each([
    ['the child has ended', ['c finish']],
    ['the child has been removed', ['c finish', 'forget c']],
  ])('arrives if %s', async (_, steps) => {
    const { run, seen, show, history } = await start();
    await run('p go', 'pause p', 'd tell', ...steps, 'resume p');
    expect([(await show('p')).value, await seen()]).toEqual(['idle', [['late', output]]]);
    expect(await history('p')).toMatchObject([{ event: { type: 'leave' } }, { event: returned }]);
  });

  it('arrives if the child ends before it gets to the cancellation in its inbox', async () => {
    const { run, seen, broken } = await start({ onError: undefined });
    await run('p go', 'pause p', 'd tell');
    broken.add('child');
    await run('c finish', 'resume p');
    broken.clear();
    await run('retry c');
    expect(await seen()).toEqual([['late', output]]);
  });

  it('reaches the nested machine that has invoked the child', async () => {
    const src = createMachine({
      initial: 'waiting',
      states: {
        waiting: { invoke: { src: instance('child', 'c') }, after: { 250: 'left' } },
        left: { on: { '@lateOutput': 'told' } },
        told: {},
      },
    });
    const { run, seen, show } = await start({ src });
    await run('p go', 'pause p', 'd hello', 'c finish', 'resume p');
    expect([(await show('p')).children[0]!.value, await seen()]).toEqual(['told', []]);
  });

  it('is in the history of a parent that has ended, and is kept', async () => {
    const { run, history, show } = await start();
    await run('p go', 'pause p', 'd close', 'c finish', 'resume p');
    expect((await history('p'))[1]).toMatchObject({ event: returned, isIgnored: true });
    expect(await show('p')).toMatchObject({ deadLetters: 1 });
  });

  it('returns with the cancellation at feature level 9', async () => {
    const { run, history } = await start({}, 9);
    await run('p go', 'pause p', 'd tell', 'c finish', 'resume p');
    const event = {
      ...returned,
      type: '@undelivered',
      event: { type: '@cancelled' },
      reason: 'final',
    };
    expect((await history('p'))[1]).toMatchObject({ event });
  });

  it('is only in the history if the child has received the cancellation', async () => {
    const { run, seen, history, errors } = await start({ input: 'undone' });
    await run('p go', 'p leave', 'c finish');
    const event = { type: 'xstate.done.actor.child/c', output: 'undone' };
    expect((await history('p'))[1]).toMatchObject({ event, isIgnored: true });
    expect([await seen(), errors]).toEqual([[], []]);
  });

  it('is dropped while the group is at feature level 7', async () => {
    const { run, seen, history } = await start({}, 7);
    await run('p go', 'pause p', 'd tell', 'c finish', 'resume p');
    expect([await seen(), (await history('p'))[1]!.event]).toEqual([[], { type: 'leave' }]);
  });
});

describe("the children of a parent's last step", () => {
  const child = createMachine({
    context: ({ input }: any) => ({ seen: [input] }),
    on: {
      '*': { actions: assign({ seen: ({ context, event }) => [...context.seen, event.type] }) },
    },
  });
  const src = instance('child');
  const [a, b] = ['a', 'b'].map((id) => spawnChild('src', { id, input: id }));
  const unnamed = ['a', 'b'].map((input) => spawnChild('src', { input }));
  const [seenByA, seenByB] = ['a', 'b'].map((input) => [input, '@cancelled']);
  const ending = (actions: unknown, fields = {}) => ({
    initial: 'open',
    states: {
      open: { on: { end: { target: 'over', actions } } },
      over: { type: 'final' },
      ...fields,
    },
  });
  const nested = setup({ actors: { src } }).createMachine({
    initial: 'over',
    states: { over: { type: 'final', entry: a as never } },
  });

  it.each<[string, object, unknown[]]>([
    ['with ids', ending([a, b]), [seenByA, seenByB]],
    ['without ids', ending(unnamed), [seenByA, seenByB]],
    [
      'in an assigner',
      ending(assign({ a: ({ spawn }) => spawn('src', { input: 'a' }) })),
      [seenByA],
    ],
    ['with a message', ending([a, sendTo('a', { type: 'hi' })]), [['a', 'hi', '@cancelled']]],
    ['unless the step stops them', ending([a, b, stopChild('a')]), [seenByB]],
    [
      'unless the step leaves their state',
      ending([a, raise({ type: 'x' })], {
        over: { invoke: { src: 'src' }, always: 'last' },
        last: { type: 'final' },
      }),
      [seenByA],
    ],
    ['if it is also its first', { invoke: { src: nested } }, [seenByA]],
  ])('start %s', async (_, config, expected) => {
    const parent: any = setup({ actors: { src } }).createMachine(config as never);
    const machines = replicate({ parent, child }, { create: { parent: true } });
    const deployment = new Deployment(machines, 1);
    const { connection } = deployment;
    await deployment.settle(
      machines
        .actor(connection, 'parent', 'p')
        .execute({ type: 'end' }, { rejectUnhandled: false }),
    );
    const { instances } = await deployment.settle(machines.list(connection, { machine: 'child' }));
    const seen: string[][] = instances.map(({ snapshot }: any) => snapshot.context.seen);
    expect(seen.sort((x, y) => x[0]!.localeCompare(y[0]!))).toEqual(expected);
  });
});

it('replicate refuses an instance() that names no machine', () => {
  const nested = createMachine({ on: { go: { actions: spawnChild(instance('shipmnet')) } } });
  const actors = { nested, current: instance('shipment'), stored: instance('parcel') };
  const machines = { order: setup({ actors }).createMachine({}), shipment: createMachine({}) };
  const findings = [
    expect.objectContaining({ reason: expect.stringContaining("instance('shipmnet')") }),
  ];
  expect(() => replicate(machines, { storedAs: { shipment: 'parcel' } })).toThrow(
    expect.objectContaining({ findings }),
  );
});

describe('a parent', () => {
  it.each([
    ['parent', [], 'retry p'],
    ['', ['pause p'], 'resume p'],
  ])('with a broken "%s" and %j gets the output after %s', async (name, steps, repair) => {
    const { run, seen, broken } = await start();
    broken.add(name);
    await run('p go', ...steps, 'c finish', 'forget c');
    expect(await seen()).toEqual([]);
    broken.clear();
    await run(repair);
    expect(await seen()).toEqual([output]);
  });

  it.each([
    ['child', ['c finish'], ['retry c', 'retry p']],
    ['child', ['c finish'], ['retry p', 'retry c']],
    ['start', [], ['retry p', 'c finish']],
  ])(
    'without onError fails with a broken %s, %j, and goes on after %j',
    async (name, steps, repairs) => {
      const { run, seen, show, broken } = await start({ onError: undefined });
      broken.add(name);
      await run('p go', ...steps);
      expect((await show('p')).failure).toMatchObject({ code: 'INSTANCE_FAILED' });
      broken.clear();
      await run(...repairs);
      expect(await seen()).toEqual([output]);
    },
  );

  it.each(['child', 'start'])(
    'needs one retry for several children with a broken %s',
    async (name) => {
      const src = createMachine({
        invoke: ['c', 'd', 'e'].map((key) => ({ id: key, src: instance('child', key) })),
      });
      const { run, show, broken, children } = await start({ src, onError: undefined });
      broken.add(name);
      await run('p go', ...(name === 'child' ? ['c finish', 'd finish', 'e finish'] : []));
      expect((await show('p')).status).toBe('error');
      broken.clear();
      await run('retry p');
      expect(await show('p')).toMatchObject({ status: 'active', messages: [] });
      expect(await children()).toHaveLength(3);
    },
  );

  it.each([
    [{ src: instance('child', () => 7 as never) }, 'but is of type number'],
    [{ src: instance('child', 'k'.repeat(1_025)) }, 'but has 1025'],
    [{ input: 'x'.repeat(300_000) }, 'the input of child/c has 300033 characters'],
    [{ input: ({ self }: any) => self }, 'an actor reference cannot leave its instance'],
  ])('rejects a wrong invocation (%#)', async (invoke, message) => {
    const { run, children } = await start(invoke);
    await expect(run('p go')).rejects.toThrow(message);
    expect(await children()).toEqual([]);
  });
});

describe('a deploy', () => {
  it('cancels the child of a removed invocation, and starts that of an added one', async () => {
    const { run, show, deployment, parentWith, child } = await start();
    await run('p go');
    await deployment.deploy(replicate({ parent: parentWith(undefined), child }));
    expect((await show('c')).value).toBe('cancelled');
    await deployment.deploy(
      replicate({ parent: parentWith({ src: instance('child', 'd') }), child }),
    );
    expect((await show('d')).value).toBe('open');
  });

  it('keeps the link through renames of the invocation and of the machine', async () => {
    const { run, seen, show, deployment, parentWith, child } = await start();
    await run('p go');
    const parent = parentWith({ src: instance('renamed', 'd') });
    await deployment.deploy(
      replicate({ parent, renamed: child }, { storedAs: { renamed: 'child' } }),
    );
    await run('p finish', 'p go');
    expect((await show('p')).children[0]!.instance).toEqual({ machine: 'renamed', key: 'd' });
    await run('p finish');
    expect(await seen()).toEqual([output, output]);
  });

  it.each([
    [{ input: 'x'.repeat(300_000) }, 'the input of child/c has'],
    [
      { src: createMachine({ entry: sendToInstance('nobody', 'k', { type: 'a' }) }) },
      'there is no machine nobody',
    ],
  ])('is refused if it adds a wrong invocation (%#)', async (invoke, message) => {
    const { run, deployment, parentWith, child } = await start(null as never);
    await run('p go');
    const next = replicate({ parent: parentWith(invoke), child });
    const { unfit } = await deployment.settle(
      findUnfitInstances(next, actorAdmin(deployment.connection)),
    );
    expect(unfit[0]?.reason).toMatch(message);
  });

  it.each(['stopped', 'error'] as const)(
    'reports a child that it gives the status %s',
    async (status) => {
      const { run, seen, deployment, parentWith, child } = await start();
      await run('p go');
      await deployment.deploy(
        replicate(
          { parent: parentWith({}), child },
          { version: 2, migrate: (old) => (old.key === 'c' ? { ...old, status } : old) },
        ),
      );
      expect(await seen()).toMatchObject([{ code: 'INSTANCE_FAILED' }]);
    },
  );

  it('must convert the input of a failed start, in the machine of the child', async () => {
    const { run, deployment, parentWith, child } = await start({ onError: undefined });
    const machines = { parent: parentWith({ onError: undefined }), child };
    const converting = (migratePayloads: object) =>
      replicate(machines, { version: 2, migratePayloads });
    expect(() => converting({ parent: { actors: { job: { input: String } } } })).toThrow(
      'use migratePayloads.child.input',
    );
    await run('c hello', 'p go');
    await deployment.deploy(converting({ child: { input: String } }));
    await deployment.deploy(replicate(machines, { version: 3 }));
    expect(deployment.leader.versions?.blockedBy).toMatch('keep input');
  });

  it('must convert an output that waits for a failed parent', async () => {
    const { run, deployment, parentWith, child, broken } = await start();
    const machines = { parent: parentWith({}), child };
    const migratePayloads: object = { parent: { actors: { job: { output: String } } } };
    const unfitFor = async (next: Parameters<typeof findUnfitInstances>[0]) =>
      (await deployment.settle(findUnfitInstances(next, actorAdmin(deployment.connection)))).unfit;
    broken.add('parent');
    await run('p go', 'c finish');
    const converting = replicate(machines, { version: 2, migratePayloads });
    await deployment.deploy(converting);
    expect(await unfitFor(converting)).toEqual([]);
    const next = replicate(machines, { version: 3 });
    expect(await unfitFor(next)).toMatchObject([{ key: 'p' }]);
    await deployment.deploy(next);
    expect(deployment.leader.versions?.blockedBy).toMatch('keep actors.job.output');
  });

  it('is refused if an activity replaces a running child', async () => {
    const { run, deployment, parentWith, child } = await start();
    await run('p go');
    await deployment.deploy(
      replicate({ parent: parentWith({ src: activity(async () => {}) }), child }),
    );
    expect(deployment.leader.versions?.blockedBy).toMatch('another kind of logic');
  });
});

it('a message with `create: false` returns unless its receiver exists', async () => {
  const { run, seen, show } = await start();
  await run('p ping');
  expect(await show('c')).toBeNull();
  await run('c hello', 'p ping');
  expect([await seen(), (await show('c')).value]).toEqual([['missing'], 'closed']);
});

it('a log of level 6 rejects the steps that send such messages', async () => {
  const { run } = await start({}, 6);
  for (const step of ['p go', 'p ping'])
    await expect(run(step)).rejects.toMatchObject({
      outcome: 'notDone',
      message: expect.stringMatching('level 7'),
    });
});

it.each([
  { duty: 'deliverExtended', messages: [{ from: 'm/a', to: 'm/b', event: '{}', number: 1 }] },
  { duty: 'linkWait', account: '', from: 'm/a', to: 'm/b' },
  { duty: 'erase', machine: 'm', key: 'b' },
])('a group at an earlier level seals and rejects $duty, as earlier releases do', (command) => {
  const log = new InstancesLog(createMachine({}));
  // A client's router asks a state machine that has no log.
  expect(log.instances.shardsOf(command)).toHaveLength(1);
  const { store } = log.adoptNewestSemantics().instances[attachSearch]();
  expect(log.instances.shardsOf(command)).toEqual([]);
  expect(mayStep(store, { stampMs: 0 } as never, { commands: [command] })).toBe(true);
  expect(() => log.apply(command)).toThrow('earlier release');
});

it('a call behind a timer that waits for the level is told so', async () => {
  const states = { a: { after: { 1: 'b' } }, b: { invoke: { src: instance('child') } } };
  const { run } = await start({ src: createMachine({ initial: 'a', states }) }, 6);
  await run('p go');
  await expect(run('p leave')).rejects.toThrow('needs feature level 7');
});

it('wrong arguments, and use outside a cluster, get a clear message', async () => {
  expect(() => instance(createMachine({}) as never)).toThrow('takes the name');
  expect(() => instance('child', 7 as never)).toThrow('the key must be');
  expect(() => sendToInstance('m', 'k', { type: 'a' }, { create: 0 as never })).toThrow(
    'true or false',
  );
  await expect(toPromise(createActor(instance('child')).start())).rejects.toThrow(
    'only in a cluster',
  );
});
