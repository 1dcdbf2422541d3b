/** Tests what the calls of a page do with default options, against a cluster in virtual time. */
import { describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { createActor } from 'xstate';
import { createTestCluster } from '../../../testing/cluster/createTestCluster.js';
import { slow } from '../../../testSupport/sampling.js';
import { replicate } from '../replicate.js';
import { atLevel } from '../testSupport/atLevel.fixture.js';
import {
  type JournalOptions,
  journal,
  machines,
  openRules,
  write,
} from '../testSupport/journal.fixture.js';
import { observe, VirtualWeb } from '../testSupport/virtualWeb.fixture.js';

/** Here, a journal is a workflow. In `machines`, its first event creates it. */
const workflows = replicate({ journal }, { finalKeptMs: 1_000 });
const withoutStart: JournalOptions = { authorize: ({ action }) => action !== 'start' };
const withoutRead: JournalOptions = { authorize: ({ action }) => action !== 'read' };
const address = { machine: 'journal', key: 'k' };

function setUp(rules: JournalOptions = {}, served = machines) {
  const cluster = createTestCluster({ servers: 1, stateMachine: served });
  const web = new VirtualWeb([cluster], { ...openRules, ...rules, served, clock: cluster.clock });
  const client = web.client();
  onTestFinished(() => {
    client.close();
    return cluster.stop();
  });
  const page = client.actor('journal', 'k', { chart: journal });
  const backend = served.actor(cluster, 'journal', 'k');
  const run = <T>(call: Promise<T>): Promise<T> => cluster.settled(call);
  const lines = async () => (await run(backend.find()))?.context.lines;
  /** Sends events as a page of 0.8.0 does, and returns their outcomes. */
  const sendAsOldPage = async (id: string, ...events: object[]) =>
    (await run(web.post({ op: 'send', ...address, id, events }))).body.outcomes;
  const endAndRemove = async (): Promise<void> => {
    await run(backend.execute({ type: 'close' }));
    await cluster.advance(2_000);
  };
  return { cluster, web, page, backend, run, lines, sendAsOldPage, endAndRemove };
}

describe('an event for a missing instance', () => {
  const remedy = expect.stringContaining('allow start if its input is undefined');

  it.each([{}, { rejectUnhandled: true }])(
    'with %j needs the permission to start',
    async (options) => {
      const { web, page, backend, run, lines } = setUp(withoutStart);
      const execute = () => run(page.execute(write('a'), { id: 'x', ...options }));
      await expect(execute()).rejects.toMatchObject({
        reason: 'missing',
        outcome: 'notDone',
        message: remedy,
      });
      expect([await lines(), web.errors]).toEqual([undefined, []]);
      await run(backend.start());
      await execute();
      expect(await lines()).toEqual(['a']);
    },
  );

  it('asks the rules about start only while the instance is missing', async () => {
    const authorize = vi.fn<NonNullable<JournalOptions['authorize']>>(() => true);
    const { page, run, lines } = setUp({ authorize });
    for (const line of 'ab') await run(page.execute(write(line)));
    const starts = authorize.mock.calls.flat().filter(({ action }) => action === 'start');
    expect([starts, await lines()]).toMatchObject([[{ ...address, input: undefined }], ['a', 'b']]);
  });

  it('is rejected without a retry if the rule for start throws', async () => {
    const authorize: JournalOptions['authorize'] = ({ action, input }) =>
      action !== 'start' || input.owner === 'ann';
    const { web, page, run, lines } = setUp({ authorize });
    await expect(run(page.execute(write('a')))).rejects.toMatchObject({ message: remedy });
    await run(page.start({ input: { owner: 'ann' } }));
    await run(page.execute(write('b')));
    expect([await lines(), web.errors]).toEqual([['b'], [expect.any(TypeError)]]);
  });

  it('is printed in the page if its actor has no listener', async () => {
    const { cluster, page } = setUp(withoutStart);
    const print = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => print.mockRestore());
    createActor(page).start().send(write('a'));
    await cluster.eventually(() => print.mock.calls.length > 0);
    expect(print.mock.calls).toEqual([
      [expect.stringContaining('journal/k has not applied the event "write"')],
    ]);
  });

  it('is reported once for its machine if nobody awaits it', async () => {
    const { cluster, web, page, lines, sendAsOldPage } = setUp(withoutStart);
    const { actor, emitted } = observe(page);
    for (const line of 'ab') actor.send(write(line));
    await cluster.eventually(() => emitted.length === 2);
    expect(await sendAsOldPage('x', write('c'))).toMatchObject([{ error: { message: remedy } }]);
    expect(emitted).toMatchObject([{ error: { message: remedy } }, { type: '@rejected' }]);
    expect([await lines(), web.errors]).toMatchObject([undefined, [{ message: remedy }]]);
    expect(String(web.errors[0])).toContain('for journal');
  });

  it('tells a user who may not read nothing, and the app the remedy', async () => {
    const { web, page, run } = setUp({ authorize: ({ action }) => action === 'send' });
    await expect(run(page.execute(write('a')))).rejects.toThrow(/^journal\/k rejected the event$/u);
    expect(web.responses.join()).not.toMatch(/missing|exist/iu);
    expect(web.errors).toMatchObject([{ message: remedy }]);
  });

  it('does not create a workflow, although the user may start it', async () => {
    const { page, run, lines } = setUp({}, workflows);
    const error = { reason: 'missing', message: expect.stringContaining('call start() first') };
    await expect(run(page.execute(write('a')))).rejects.toMatchObject(error);
    expect(await lines()).toBeUndefined();
  });

  it.each([9, 10])('needs that permission at feature level %i', slow, async (level) => {
    let mayStart = false;
    const authorize: JournalOptions['authorize'] = ({ action }) => action !== 'start' || mayStart;
    const { page, run, lines } = setUp({ authorize }, atLevel(level, machines));
    await expect(run(page.execute(write('a'), { id: 'x' }))).rejects.toMatchObject({
      message: remedy,
    });
    expect(await lines()).toBeUndefined();
    mayStart = true;
    await run(page.execute(write('a'), { id: 'x' }));
    mayStart = false;
    await run(page.execute(write('b')));
    expect(await lines()).toEqual(['a', 'b']);
  });
});

describe.each([
  ['a reader', {}],
  ['a user who may not read', withoutRead],
])('for %s', (_, rules) => {
  it('execute rejects an unhandled event, and leaves its id usable', async () => {
    const { page, run, lines } = setUp(rules);
    await expect(run(page.execute({ type: 'unknown' }, { id: 'x' }))).rejects.toMatchObject({
      reason: 'unhandled',
      outcome: 'notDone',
      message: expect.stringContaining('rejectUnhandled: false'),
    });
    await run(page.execute(write('a'), { id: 'x' }));
    expect(await lines()).toEqual(['a']);
  });

  it('execute rejects another event under a used id', async () => {
    const { page, run, lines } = setUp(rules);
    await run(page.execute(write('a'), { id: 'x' }));
    await expect(run(page.execute(write('b'), { id: 'x' }))).rejects.toMatchObject({
      reason: 'idReused',
      outcome: 'done',
      message: expect.stringContaining('its own id'),
    });
    expect(await lines()).toEqual(['a']);
  });
});

it('send ignores an unhandled event, and so does every call of an earlier page', async () => {
  const { cluster, page, sendAsOldPage } = setUp();
  const { actor, emitted } = observe(page);
  actor.send({ type: 'unknown' });
  await cluster.advance(200);
  actor.send(write('a'));
  await cluster.eventually(() => emitted.length > 0);
  expect(emitted).toEqual([{ type: 'written', line: 'a' }]);
  expect(await sendAsOldPage('x', { type: 'unknown' })).toEqual([{ handled: false }]);
});

it('a retry of an earlier page, of which less is allowed, has an unknown outcome', async () => {
  let forbidden = '';
  const authorize: JournalOptions['authorize'] = ({ event }) => Object(event).line !== forbidden;
  const { sendAsOldPage, lines } = setUp({ authorize });
  await sendAsOldPage('x', write('a'), write('b'));
  forbidden = 'b';
  const unknown = { error: { outcome: 'unknown' } };
  expect(await sendAsOldPage('x', write('a'), write('b'))).toMatchObject([unknown, unknown]);
  expect(await lines()).toEqual(['a', 'b']);
});

it('only the ids that a client generates expire after ten minutes', slow, async () => {
  const { cluster, web, page, run, lines, sendAsOldPage } = setUp();
  const execute = vi.spyOn(cluster, 'execute');
  await run(page.execute(write('generated')));
  const id = String(Object(execute.mock.lastCall![0]).id).replace('web//', '');
  const retry = { op: 'send', ...address, id, isBrief: true, events: [write('generated')] };
  for (const waitMs of [0, 570_000, 120_000]) {
    expect((await lines())!.length).toBeLessThan(4);
    await cluster.advance(waitMs);
    await run(page.execute(write('chosen'), { id: 'x' }));
    await sendAsOldPage('y', write('old'));
    await run(web.post(retry));
  }
  expect(await lines()).toEqual(['generated', 'chosen', 'old', 'generated']);
});

describe('no state is invented', () => {
  it('by a read of a missing workflow or a used key', async () => {
    const { web, page, run, endAndRemove } = setUp({}, workflows);
    const readAsOldPage = () => run(web.post({ op: 'read', ...address }));
    const message = expect.stringContaining('call start() first');
    await expect(run(page.read())).rejects.toMatchObject({ reason: 'missing', message });
    expect(await readAsOldPage()).toEqual({ status: 200, body: { at: expect.any(Number) } });
    await run(page.start());
    await endAndRemove();
    await expect(run(page.read())).rejects.toMatchObject({ reason: 'ended' });
    await expect(run(page.start())).rejects.toMatchObject({ reason: 'ended' });
    await expect(run(page.execute(write('a')))).rejects.toMatchObject({ reason: 'ended' });
    expect((await readAsOldPage()).status).toBe(200);
    expect(web.errors).toEqual([]);
  });

  it('by a read that an instance overtakes, whose state the rules then see', async () => {
    const authorize: JournalOptions['authorize'] = async ({ find }) => {
      const isMissing = (await find()) === undefined;
      await backend.start();
      return isMissing;
    };
    const { page, backend, run } = setUp({ authorize }, workflows);
    await expect(run(page.read())).rejects.toMatchObject({ code: 'RAFT_FORBIDDEN' });
  });

  it('or revealed to a user who may not read', async () => {
    const { web, page, run, endAndRemove } = setUp(withoutRead, workflows);
    const forbidden = { code: 'RAFT_FORBIDDEN' };
    await expect(run(page.read())).rejects.toMatchObject(forbidden);
    const { snapshot } = await run(page.start({ id: 'x' }));
    await endAndRemove();
    await expect(run(page.read())).rejects.toMatchObject(forbidden);
    for (const it of [snapshot, (await run(page.start({ id: 'x' }))).snapshot])
      expect([it?.exists, it?.value]).toEqual([undefined, {}]);
    expect(web.responses.join()).not.toMatch(/missing|ended/iu);
  });

  it('for a repeated call whose instance is gone', async () => {
    const { page, run, endAndRemove } = setUp({}, workflows);
    const calls = () =>
      run(Promise.all([page.start({ id: 's' }), page.execute(write('a'), { id: 'e' })]));
    await calls();
    await endAndRemove();
    const [started, executed] = await calls();
    expect([started, executed]).toEqual([{ created: true }, { handled: true }]);
    expectTypeOf(started.snapshot).toBeNullable();
    expectTypeOf(executed.snapshot).toBeNullable();
  });

  it('for a call without an id whose retry finds its instance gone', async () => {
    const { web, page, run } = setUp({}, replicate({ journal }, { finalKeptMs: 0 }));
    const started = await run(page.start());
    web.fateOf = () => (web.requests.length === 1 ? 'silent' : 'delivered');
    const { snapshot, handled } = await run(page.execute({ type: 'close' }));
    expect([handled, snapshot.exists, snapshot.value]).toEqual([true, false, {}]);
    expectTypeOf(snapshot).not.toBeNullable();
    expectTypeOf(started.snapshot).not.toBeNullable();
  });

  it('by an actor that has the chart', async () => {
    const { cluster, page, backend, run } = setUp({}, workflows);
    const { actor } = observe(page);
    for (const exists of [undefined, false]) {
      await cluster.eventually(() => actor.getSnapshot().exists === exists);
      const it = actor.getSnapshot();
      const answers = [it.matches('open'), it.hasTag('writable'), it.can(write('a'))];
      expect([answers, it.context]).toEqual([[false, false, false], {}]);
    }
    await run(backend.start());
    await cluster.eventually(() => actor.getSnapshot().matches('open'));
  });
});

it('the actor of a missing counter comes to show its initial state', async () => {
  const { cluster, page } = setUp();
  const actor = createActor(page).start();
  expect(actor.getSnapshot().value).toEqual({});
  await cluster.eventually(() => actor.getSnapshot().can(write('a')));
  expect([actor.getSnapshot().exists, actor.getSnapshot().value]).toEqual([false, 'open']);
});

it('a missing counter reads as its initial state, which an actor keeps', async () => {
  const { cluster, page, run } = setUp();
  const actor = createActor(page, { snapshot: await run(page.read()) }).start();
  await cluster.advance(200);
  const snapshot = actor.getSnapshot();
  expect([snapshot.exists, snapshot.value, snapshot.can(write('a'))]).toEqual([
    false,
    'open',
    true,
  ]);
});
