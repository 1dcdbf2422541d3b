import { describe, expect, it, vi } from 'vitest';
import { assign, createMachine, raise, sendTo, spawnChild } from 'xstate';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { findUnfitInstances } from '../../admin/findUnfitInstances.js';
import { chartsInUse, describeMismatch } from '../../log/sharding/chartsInUse.js';
import { recordedAt, StoredCharts } from '../../model/state/storedCharts.js';
import { type Replicated, replicate, unnamedSiblingsOption } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { sendToInstance } from '../../step/messages/sendToInstance.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { InstantGroup } from '../../testSupport/instantGroup.fixture.js';

const note = (text: string) => assign(({ context }: any) => ({ log: [...context.log, text] }));
const [fee, mail] = ['fee', 'mail'].map((type) => ({ actions: type }));
const hang = activity(() => new Promise(() => {}));
const final = { type: 'final' };
const moveOn = (old: any) => ({ ...old, value: 'over' });
const order = { machine: 'm', key: 'k' };

/** Runs one instance for 100 ms in the state `open`. Each deploy restarts from a snapshot. */
async function start(open: object, settings: object = {}) {
  const keys = new Set<string>();
  const bill = activity(async ({ id }) => void keys.add(id));
  const fail = activity(() => Promise.reject(new Error('down')));
  const parts = {
    actors: { bill, invoice: bill, hang, fail },
    actions: { fee: note('fee'), mail: note('mail'), a: note('a') },
    delays: { late: 10, byLog: ({ context }: any) => 1_000 * context.log.length },
  };
  const machinesOf = (state: object, options = {}): Replicated<any> => {
    const states = { open: state, over: { on: { back: 'open' } } };
    const config = { id: 'm', context: { log: [] }, initial: 'open', states, output: 'out' };
    return replicate(
      {
        m: createMachine(
          config as never,
          { ...parts, actions: { ...parts.actions }, delays: { ...parts.delays } } as never,
        ),
      },
      { ...settings, ...options, [unnamedSiblingsOption]: true } as never,
    );
  };
  const first = machinesOf(open);
  const group = new InstantGroup(first);
  const admin = actorAdmin(group.connection);
  const wait = async (call?: Promise<unknown>): Promise<void> => {
    for (let n = 0; n < 4; n++) await group.clock.pass(25);
    await call;
  };
  group.send('k', 'begin');
  await wait();
  /** Returns the reason of the refusal, or else the state afterwards. */
  const deploy = async (state: object, migrate?: (old: any) => unknown): Promise<unknown> => {
    const next = machinesOf(state, migrate && { version: 2, migrate });
    const { unfit } = await findUnfitInstances(next, admin);
    if (unfit.length > 0) return unfit[0]!.reason;
    group.restart(next);
    await wait();
    return group.stateOf('k').value;
  };
  const retry = () => wait(first.actor(group.connection, 'm', 'k').retry());
  return {
    group,
    admin,
    keys,
    actions: parts.actions,
    delays: parts.delays,
    deploy,
    wait,
    retry,
    log: () => group.stateOf('k').context.log.join(''),
  };
}

describe('names identify work', () => {
  const twins = (inputs: string, ...ids: string[]) => ({
    invoke: inputs
      .split('')
      .map((input, n) => ({ src: 'hang', input, ...(ids[n] && { id: ids[n] }) })),
  });

  it.each([
    ['ba', ['1.m.open', '0.m.open'], 'a 0.m.open,b 1.m.open'],
    ['b', ['1.m.open'], 'b 1.m.open'],
    ['cab', ['c', '0.m.open', '1.m.open'], 'a 0.m.open,b 1.m.open,c c'],
  ])(
    'the unnamed siblings ab become %s with the ids that the refusal names',
    async (next, ids, expected) => {
      const { group, deploy } = await start(twins('ab'));
      expect(await deploy(twins(next))).toContain("`id` '0.m.open'");
      expect(await deploy(twins(next, ...ids))).toBe('open');
      const { activities } = group.store.get('m/k')!;
      expect(activities.map(({ id, input }) => `${input as string} ${id}`).join()).toBe(expected);
    },
  );

  it('a rollback undoes the remedy for a new order', async () => {
    const { group, deploy } = await start(twins('ab'));
    await deploy(twins('ba', '1.m.open', '0.m.open'));
    expect(await deploy(twins('ab'))).toBe('open');
    expect(group.store.get('m/k')!.activities[0]).toMatchObject({ input: 'a', id: '0.m.open' });
  });

  it('siblings cannot lose their ids and change their order at once', async () => {
    const { deploy } = await start(twins('ba', 'b', 'a'));
    expect(await deploy(twins('ab'))).toContain('ambiguous');
    expect(await deploy(twins('ba'))).toBe('open');
  });

  describe.each(['invoke', 'entry'])('if a minifier has changed all functions of %s', (field) => {
    const built = (inputs: string, names: string) => ({
      [field]: inputs.split('').map((input, n) => {
        const src = activity(
          Object.assign(() => new Promise(() => {}), { toString: () => names[n] }),
        );
        return field === 'invoke' ? { input, src } : spawnChild(src, { input } as never);
      }),
    });

    it('the inputs show a new order', async () => {
      const { deploy } = await start(built('ab', 'pq'));
      expect(await deploy(built('ba', 'rs'))).toContain('ambiguous');
      expect(await deploy(built('ab', 'rs'))).toBe('open');
    });

    it('a chart of 0.6.0 is in doubt', async () => {
      const { group, deploy } = await start(built('ab', 'pq'));
      group.store.charts = StoredCharts.first(
        recordedAt(7, group.store.charts!.packed.active),
        true,
      );
      expect(await deploy(built('ba', 'rs'))).toContain('ambiguous');
      expect(await deploy(built('ab', 'ps'))).toBe('open');
    });
  });

  it('a written id must not equal the generated one of a sibling', async () => {
    const { deploy } = await start(twins('a'));
    expect(await deploy(twins('ba', '', '0.m.open'))).toContain('give each its own `id`');
    expect(await deploy(twins('ba', 'b', '0.m.open'))).toBe('open');
  });

  it('invocations that share an id outlive an edit elsewhere', async () => {
    const invoke = ['hang', hang].map((src) => ({ src, id: 'job' }));
    const { group, deploy } = await start({ invoke });
    expect(await deploy({ invoke, after: { 9000: 'over' } })).toBe('open');
    expect(group.store.get('m/k')!.activities.map(({ number }) => number)).toEqual([1, 2]);
  });

  it('spawns can be reordered after a deploy that gives them ids', async () => {
    const spawns = (inputs: string[], hasIds: boolean) => ({
      entry: inputs.map((input) =>
        spawnChild(
          activity(() => new Promise(() => {})),
          { input, id: hasIds ? input : undefined } as never,
        ),
      ),
    });
    const { group, deploy } = await start(spawns(['a', 'b'], false));
    expect(await deploy(spawns(['b', 'a'], false))).toContain('only gives an `id`');
    await deploy(spawns(['a', 'b'], true));
    await deploy(spawns(['b', 'a'], true));
    expect(group.store.get('m/k')!.activities[0]).toMatchObject({
      input: 'a',
      source: 'xstate.spawn.1.m.open',
    });
  });
});

describe('finished work', () => {
  it('stays finished under another src with its id, unless `migrate` removes it', async () => {
    const { deploy, keys } = await start({ invoke: { src: 'bill' } });
    expect(await deploy({ invoke: { src: 'invoice' } })).toContain("`id` '0.m.open'");
    const named = { invoke: { src: 'invoice', id: '0.m.open' } };
    expect([await deploy(named), keys.size]).toEqual(['open', 1]);
    await deploy(named, (old) => ({ ...old, children: {} }));
    expect(keys.size).toBe(2);
  });

  it('can be replaced in two deploys', async () => {
    const { deploy, keys } = await start({ invoke: { src: 'bill' } });
    await deploy({});
    expect([await deploy({ invoke: { src: 'invoice' } }), keys.size]).toEqual(['open', 2]);
  });

  it.each([
    ['stay', 1],
    ['again', 2],
  ])('that a rollback brings back after %s has run %i times', async (type, count) => {
    const on = { stay: { actions: assign({}) }, again: { target: 'open', reenter: true } };
    const busy = { on, invoke: { src: 'bill' }, after: { 10: fee } };
    const { group, deploy, keys, log } = await start(busy);
    await deploy({ on });
    group.send('k', type);
    await deploy(busy);
    expect([keys.size, log()]).toEqual([count, 'fee'.repeat(count)]);
  });

  it.each(['late', 5, 150])('does not fire again with the delay %s', async (delay) => {
    const { deploy, log } = await start({ after: { 10: fee, 9000: 'over' } });
    expect([await deploy({ after: { [delay]: fee, 9000: 'over' } }), log()]).toEqual([
      'open',
      'fee',
    ]);
  });

  const message = (type: string) => ({ actions: sendToInstance('m', 'k', { type }) });

  it.each([
    [mail, fee, 'mailfee'],
    [message('mail'), message('fee'), 'mailfee'],
  ])('does not cover a timer with other actions (%#)', async (old, next, expected) => {
    const on = { mail, fee };
    const { deploy, log } = await start({ on, after: { 10: old } });
    expect(await deploy({ on, after: { 20: next } })).toContain('in a deploy of its own');
    await deploy({ on });
    await deploy({ on, after: { 20: next } });
    expect(log()).toBe(expected);
  });

  it('is recognized in another notation, and after an edit of its actions', async () => {
    const { deploy, log } = await start({ after: { 10: fee } });
    await deploy({ after: { 10: mail } });
    expect([await deploy({ after: { 20: [{ actions: ['mail'] }] } }), log()]).toEqual([
      'open',
      'fee',
    ]);
  });

  it('is recognized if the delays change their order', async () => {
    const { deploy, log } = await start({ after: { 10: fee, 900: mail } });
    expect([await deploy({ after: { 20: mail, 30: fee } }), log()]).toEqual(['open', 'feemail']);
  });

  it('can take the delay of a sibling only in a deploy of its own', async () => {
    const { deploy, log, group } = await start({ after: { 10: fee, 900: mail } });
    expect(await deploy({ after: { 900: fee, 1800: mail } })).toContain(
      'one delay or state in each',
    );
    await deploy({ after: { 10: fee, 1800: mail } });
    await deploy({ after: { 900: fee, 1800: mail } });
    await group.clock.pass(2_000);
    expect(log()).toBe('feemail');
  });

  it.each([
    [8, {}, [['m.open', 'after 10']]],
    [8, { target: 'open', reenter: true }, undefined],
    [7, {}, undefined],
  ])('at level %i, an `after` with %j leaves the record %j', (level, transition, expected) => {
    const machine = createMachine({
      id: 'm',
      initial: 'open',
      states: { open: { after: { 10: transition } } },
    });
    expect(
      new DraftedInstance(versionCodeOf(machine), level).fireNextTimer().state.finishedWork,
    ).toEqual(expected);
  });

  it('includes the `onDone` of regions, which must be renamed one at a time', async () => {
    const region = { initial: 'ok', states: { ok: final }, onDone: fee };
    const edition = (b: string, a = 'a') => ({
      type: 'parallel',
      states: { [a]: region, [b]: region },
    });
    const migrate = (old: any) => ({ ...old, value: 'open' });
    const { deploy, log } = await start(edition('b'));
    expect(await deploy(edition('y', 'x'), migrate)).toContain('rename one state per deploy');
    expect(await deploy(edition('y'), migrate)).toEqual({ open: { a: 'ok', y: 'ok' } });
    expect(log()).toBe('feefee');
  });

  it('a history value whose state is gone needs `migrate`', async () => {
    const edition = (name: string) => ({
      initial: 'last',
      on: { hold: 'over' },
      states: { last: { type: 'history', target: 'a' }, a: { on: { begin: name } }, [name]: {} },
    });
    const { group, deploy } = await start(edition('b'));
    group.send('k', 'hold');
    expect(await deploy(edition('c'))).toContain('change `history` in `migrate`');
    await deploy(edition('c'), (old) => ({ ...old, history: { 'm.open.last': ['m.open.c'] } }));
    group.send('k', 'back');
    expect(group.stateOf('k').value).toEqual({ open: 'c' });
  });
});

describe('timers whose transitions have the same text', () => {
  const reminders = (first: number | string, last: number | string) => ({
    after: { [first]: { actions: note('1') }, [last]: { actions: note('2') } },
  });

  it('cannot shift once one has fired, but can change one at a time', async () => {
    const { deploy, log, group } = await start(reminders(10, 1_000));
    expect(await deploy(reminders(1_000, 2_000))).toContain('cannot be told apart');
    expect(await deploy(reminders(10, 2_000))).toBe('open');
    expect(await deploy(reminders(1_000, 2_000))).toBe('open');
    await group.clock.pass(3_000);
    expect(log()).toBe('12');
  });

  it('can shift after they have got names', async () => {
    const { deploy, log, group, delays } = await start(reminders(10, 1_000));
    Object.assign(delays, { first: 10, last: 1_000 });
    expect(await deploy(reminders('first', 'last'))).toBe('open');
    Object.assign(delays, { first: 1_000, last: 2_000 });
    expect(await deploy(reminders('first', 'last'))).toBe('open');
    await group.clock.pass(3_000);
    expect(log()).toBe('12');
  });
});

describe('adapting is a step', () => {
  const complete = { initial: 'ok', states: { ok: final } };
  const copy = assign(({ event }: any) => ({ log: event.text }));

  it.each<[string, object, object]>([
    ['which is past', { invoke: { src: 'bill' } }, { invoke: { src: 'bill', onDone: 'over' } }],
    [
      'which is past',
      { invoke: { src: 'fail', onError: {} } },
      { invoke: { src: 'fail', onError: 'over' } },
    ],
    ['which is past', { after: { 10: fee } }, { after: { 10: { ...fee, target: 'over' } } }],
    [
      'which is past',
      { ...complete, onDone: fee },
      { ...complete, onDone: { ...fee, target: 'over' } },
    ],
    ['reads event.text', {}, { always: { target: 'over', actions: copy } }],
    [
      '`always` throws',
      {},
      { always: { target: 'over', guard: ({ context }: any) => context.a.b } },
    ],
  ])('`migrate` cures the refusal "%s" (%#)', async (reason, old, next) => {
    const { deploy } = await start(old);
    expect(await deploy(next)).toContain(reason);
    expect(await deploy(next, moveOn)).toBe('over');
  });

  it('in which an `always` can make up for a transition that comes too late', async () => {
    const { deploy, log } = await start({ after: { 10: fee } });
    const always = { target: 'over', guard: ({ context }: any) => context.log[0] === 'fee' };
    const after = { 10: { ...fee, target: 'over' } };
    expect([await deploy({ after, always }), log()]).toEqual(['over', 'fee']);
  });

  it('that runs actions and raised events, but no wildcard and no passing invocation', async () => {
    const { deploy, log, keys, admin } = await start({});
    const always = { target: 'over', actions: ['fee', raise({ type: 'ignored' })] };
    expect(await deploy({ always, on: { '*': mail }, invoke: { src: 'bill' } })).toBe('over');
    expect([log(), keys.size]).toEqual(['fee', 0]);
    expect((await admin.history(order))!.entries.at(-1)).toMatchObject({
      cause: 'upgrade',
      value: 'over',
    });
  });

  it('in which a guard that reads the event is not enabled', async () => {
    const { deploy } = await start({});
    expect(await deploy({ always: { target: 'over', guard: ({ event }: any) => !event.a } })).toBe(
      'open',
    );
  });

  it('in which a child can finish', async () => {
    const edition = (a: object) => ({
      invoke: {
        src: createMachine({ initial: 'a', states: { a, final } } as never),
        onDone: 'over',
      },
    });
    expect(await (await start(edition({}))).deploy(edition({ always: 'final' }))).toBe('over');
  });

  it('that gives an output to an instance whose state has become final', async () => {
    const { group, deploy } = await start({});
    await deploy(final);
    expect(group.stateOf('k')).toMatchObject({ status: 'done', output: 'out' });
  });

  it.each([
    ['over', 0],
    ['open', 1],
  ])('that leaves a paused instance in %s after all, with %i bills', async (state, count) => {
    const { group, admin, deploy, wait, keys } = await start({});
    await wait(admin.pause(order));
    for (const guard of [() => true, () => state === 'over'])
      await deploy({ invoke: { src: 'bill' }, always: { guard, target: 'over' } });
    await wait(admin.resume(order));
    expect([group.stateOf('k').value, keys.size]).toEqual([state, count]);
  });

  it('that is checked for a paused instance as for any other', async () => {
    const { group, admin, deploy, wait } = await start({ invoke: { src: 'bill' } });
    await wait(admin.pause(order));
    const actions = assign(({ event }: any) => ({ log: event.amount + 1 }));
    expect(await deploy({ always: { target: 'over', actions } })).toContain('event.amount');
    const invoke = [{ src: 'bill', onDone: 'over' }, { src: 'hang' }];
    const child = { src: createMachine({}) };
    expect(await deploy({ invoke: [...invoke, child], always: 'over' })).toContain('while paused');
    expect(await deploy({ invoke, always: 'over' })).toBe('open');
    await wait(admin.resume(order));
    expect(group.stateOf('k').value).toBe('over');
  });

  it.each(['always', 'onDone'])('whose %s waits for the end of a pause', async (kind) => {
    const { group, admin, deploy, wait, log } = await start(complete);
    await wait(admin.pause(order));
    const next = { ...complete, [kind]: { ...fee, target: 'over' } };
    for (const id of ['a', 'b']) expect(await deploy({ ...next, id })).toEqual({ open: 'ok' });
    await wait(admin.resume(order));
    expect([group.stateOf('k').value, log()]).toEqual(['over', 'fee']);
  });

  it('that a failed instance takes after `retry`', async () => {
    const { group, deploy, retry } = await start({ invoke: { src: 'fail' } });
    expect(await deploy({ always: 'over' })).toBe('open');
    await retry();
    expect(group.stateOf('k')).toMatchObject({ status: 'active', value: 'over' });
  });

  it('also on the charts of release 0.6.0, which have no reactions', async () => {
    const old = { ...complete, onDone: fee, invoke: { src: 'bill' } };
    const { group, deploy, log } = await start(old);
    const [{ active }, inUse] = [group.store.charts!.packed, chartsInUse(group.store)];
    group.store.charts = StoredCharts.first(recordedAt(7, active), true);
    expect(describeMismatch(chartsInUse(group.store), inUse)).toBeUndefined();
    expect(await deploy({ ...old, invoke: { src: 'bill', onDone: 'over' } })).toContain('past');
    expect([await deploy({ ...old, on: { go: 'over' } }), log()]).toEqual([{ open: 'ok' }, 'fee']);
  });
});

describe('a state that becomes active', () => {
  const nested = (inner: object) => ({ initial: 'inner', states: { inner } });
  const inner = { open: 'inner' };
  const broken = assign(() => JSON.parse('{'));
  const parentOf = (child: object) => ({
    invoke: { id: 'c', src: createMachine({ context: { log: [] }, ...child }), onError: 'over' },
  });

  it('is entered before its work starts, and its parent is not', async () => {
    const { group, deploy, log } = await start({ entry: 'a' });
    const invoke = { src: 'hang', input: ({ context }: any) => context.log.join('') };
    const next = nested({ entry: note('c'), invoke, after: { byLog: fee } });
    await deploy({ ...next, entry: 'a', initial: { target: 'inner', actions: note('b') } });
    expect(group.store.get('m/k')!.activities).toMatchObject([{ input: 'abc' }]);
    await group.clock.pass(2_500);
    expect(log()).toBe('abc');
    await group.clock.pass(1_000);
    expect(log()).toBe('abcfee');
  });

  it('sends its message once, although the checks enter it too', async () => {
    const { deploy, log } = await start({});
    await deploy(nested({ entry: sendToInstance('m', 'k', { type: 'fee' }), on: { fee } }));
    expect(log()).toBe('fee');
  });

  it('continues the work that has moved into it', async () => {
    const work = { invoke: { src: 'bill' }, after: { 10: fee } };
    const { deploy, log, keys } = await start(work);
    await deploy(nested({ ...work, entry: 'mail' }));
    expect([log(), keys.size]).toEqual(['feemail', 1]);
  });

  const dropLabels = ({ store }: InstantGroup): void => {
    store.charts = StoredCharts.first(recordedAt(8, store.charts!.packed.active), true);
  };

  it('is refused if the stored chart has no labels', async () => {
    const { group, deploy, log } = await start({ after: { 10: fee } });
    dropLabels(group);
    const next = { ...nested({ entry: 'mail' }), after: { 20: mail } };
    expect([await deploy(next), log()]).toEqual(['open', 'fee']);
  });

  it('is entered once an idle leader has recorded the labels', async () => {
    const { group, deploy, log } = await start({});
    const { revision: version } = group.store;
    dropLabels(group);
    await deploy({});
    expect(group.store.revision).toBe(version);
    expect([await deploy(nested({ entry: 'mail' })), log()]).toEqual([inner, 'mail']);
  });

  it.each([
    { entry: note('fee') },
    { entry: 'fee', invoke: { src: 'hang' } },
    { entry: ['fee', spawnChild('hang', { id: 'job' })] },
  ])('does not repeat the entry that its parent has lost (%#)', async (old) => {
    const { deploy, log } = await start(old);
    expect([await deploy(nested(old)), log()]).toEqual([inner, 'fee']);
  });

  it.each([{ always: { target: 'b', ...fee } }, { always: 'b', exit: 'fee' }])(
    'does not repeat the action of the transition %j',
    async (a) => {
      const { deploy, log } = await start({ initial: 'a', states: { a, b: {} } });
      const next = { initial: 'a', states: { a: { always: 'b' }, b: nested({ entry: 'fee' }) } };
      expect([await deploy(next), log()]).toEqual([{ open: { b: 'inner' } }, 'fee']);
    },
  );

  it.each([
    [{ entry: note('fee') }, nested({ entry: 'fee' })],
    [{ entry: 'fee' }, nested({ entry: ['fee', 'mail'] })],
    [{ after: { 10: fee } }, nested({ entry: 'fee' })],
    [{ after: { 10: { actions: note('fee') } } }, nested({ entry: 'fee' })],
    [{ entry: note('fee') }, { entry: note('mail'), ...nested({ entry: note('fee') }) }],
  ])('is refused if its actions may have run (%#)', async (old, next) => {
    const { deploy, log } = await start(old);
    expect(await deploy(next)).toContain('may have run');
    expect([await deploy(next, (it) => ({ ...it, value: inner })), log()]).toEqual([inner, 'fee']);
  });

  it('is refused if its action may come from the body of a named action', async () => {
    const { actions, deploy, log } = await start({ entry: 'fee' });
    [actions.mail, actions.fee] = [actions.fee, assign(() => ({}))];
    const next = { entry: 'fee', ...nested({ entry: 'mail' }) };
    expect([await deploy(next), log()]).toEqual([expect.stringContaining('may have run'), 'fee']);
  });

  it('is entered although a named action has changed that did not lead to it', async () => {
    const { actions, deploy, log } = await start({ on: { go: fee } });
    actions.fee = assign(() => ({}));
    const next = { on: { go: fee }, ...nested({ entry: 'mail' }) };
    expect([await deploy(next), log()]).toEqual([inner, 'mail']);
  });

  it.each(['entry', 'exit'])('is refused if an earlier state loses its %s action', async (key) => {
    const { deploy, log } = await start({
      initial: 'a',
      states: { a: { always: 'b', ...nested({ [key]: 'fee' }) }, b: {} },
    });
    const next = { initial: 'b', states: { b: nested({ entry: 'fee' }) } };
    expect([await deploy(next), log()]).toEqual([expect.stringContaining('may have run'), 'fee']);
  });

  it.each([
    [0, 3, false],
    [false, true, false],
    [1, 0, false],
    [[0], [], false],
    [{ a: 1 }, { a: 2 }, false],
    [new Set([1]), new Set(), false],
    [new Map([[1, 1]]), new Map([[1, 2]]), false],
    [new Date(1), new Date(2), false],
    [null, 1, true],
    [[], null, true],
    [{ a: [1] }, { a: [1, 2], b: 1 }, true],
  ])('may replace %o by %o: %s', async (old, next, fits) => {
    const entry = assign({ n: () => old });
    const { deploy } = await start({ entry });
    expect(await deploy({ entry, ...nested({ entry: assign({ n: () => next }) }) })).toEqual(
      fits ? inner : expect.stringContaining('replace the data in context.n'),
    );
  });

  it('runs plain actions once while paused, and reports one that reads the event', async () => {
    const [lines, onActionError] = [[] as string[], vi.fn()];
    const { admin, deploy, wait } = await start({}, { effects: 'leader', onActionError });
    await wait(admin.pause(order));
    const entry = [
      ({ event }: any) => lines.push(JSON.stringify(event)),
      ({ event }: any) => lines.push(event.user),
    ];
    await deploy(nested({ entry }));
    await wait(admin.resume(order));
    expect(lines).toEqual(['{"type":"xstate.enter"}']);
    expect(onActionError.mock.calls[0]![0].message).toContain('reads event.user');
  });

  it('completes its parent if it is final', async () => {
    const { deploy, log } = await start({});
    await deploy({ ...nested({ ...final, entry: 'mail' }), onDone: fee });
    expect(log()).toBe('mailfee');
  });

  it('in a child is entered before it gets an event', async () => {
    const { group, deploy } = await start(parentOf({}));
    const child = nested({ entry: note('a'), on: { go: { actions: note('b') } } });
    await deploy({ ...parentOf(child), ...nested({ entry: sendTo('c', { type: 'go' }) }) });
    expect(group.stateOf('k').actors[0].state.context.log).toEqual(['a', 'b']);
  });

  it('cannot end a child by throwing', async () => {
    const { deploy } = await start(parentOf({}));
    expect(await deploy(parentOf(nested({ entry: broken })))).toContain('inner throws');
  });

  it.each([
    ['reads event.text', assign(({ event }: any) => ({ log: event.text }))],
    ['m.open.inner throws', broken],
  ])('is refused with "%s", until `migrate` sets it', async (reason, entry) => {
    const { deploy } = await start({});
    expect(await deploy(nested({ entry }))).toContain(reason);
    expect(await deploy(nested({ entry }), (old) => ({ ...old, value: inner }))).toEqual(inner);
  });

  it.each([
    [{ value: inner }, ''],
    [{ context: { log: ['own'] } }, 'own'],
    [{ context: { log: [], tax: 1 } }, 'fee'],
    [{}, 'fee'],
  ])('after a `migrate` that sets %j has the log "%s"', async (fields, expected) => {
    const { deploy, log } = await start({});
    expect(await deploy(nested({ entry: 'fee' }), (old) => ({ ...old, ...fields }))).toEqual(inner);
    expect(log()).toBe(expected);
  });

  it.each(['paused', 'failed'])('in a %s instance may only start what can wait', async (kind) => {
    const { admin, deploy, wait, log } = await start(
      kind === 'failed' ? { invoke: { src: 'fail' } } : {},
    );
    if (kind === 'paused') await wait(admin.pause(order));
    for (const entry of [sendToInstance('m', 'k', { type: 'fee' }), raise({ type: 'fee' })])
      expect(await deploy(nested({ entry, on: { fee } }))).toContain('first resume or retry');
    await deploy(nested({ entry: 'mail', after: { 10: fee } }));
    expect(log()).toBe('mail');
    await wait(kind === 'paused' ? admin.resume(order) : admin.retry(order));
    expect(log()).toBe('mailfee');
  });
});
