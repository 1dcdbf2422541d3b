import { describe, expect, it } from 'vitest';
import { assign, createMachine, raise, sendTo, spawnChild } from 'xstate';
import { capabilities } from '../../../../actors/capabilities.js';
import { actorAdmin } from '../../admin/createActorAdmin.js';
import { attachSearch } from '../../leader/searchHooks.js';
import { encodeVersions } from '../../model/semanticsVersions.js';
import { replicate } from '../../replicate.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { InstancesLog } from '../../testSupport/instancesLog.fixture.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';
import { ask } from './ask.js';
import { reply } from './reply.js';

const note = assign(({ context, event }: any) => ({ seen: [...context.seen, event] }));
const crash = assign(() => JSON.parse(''));
const context = { seen: [], slot: 'k' };

const slot = createMachine({
  context,
  initial: 'open',
  on: {
    echo: { actions: [note, reply(({ event }: any) => event.value)] },
    note: { actions: note },
    crash: { actions: crash },
    break: { actions: raise({ type: 'crash' }, { delay: 1 }) },
    end: { target: '.over', actions: reply('last') },
  },
  states: { open: {}, over: { type: 'final' } },
} as never);

const src = ask(
  'slot',
  (args) => args.context.slot,
  ({ event }) => event.question,
);
const [onDone, onError] = [
  { target: 'answered', actions: note },
  { target: 'refused', actions: note },
];

function askerWith(asking: object = { invoke: { id: 'q', src, onDone, onError } }, on = {}) {
  const states = { idle: {}, asking, answered: {}, refused: {} };
  return createMachine({
    context,
    initial: 'idle',
    on: { go: '.asking', leave: '.idle', ...on },
    states,
  } as never);
}

/** Starts the asker `m/k`. The receiver `slot/k` is a workflow, so it needs `start`. */
async function start(m = askerWith(), { hasSlot = true, level = 0 } = {}) {
  const code = replicate({ m, slot });
  const jobs = await new Jobs().serve(level === 0 ? code : atLevel(level, code));
  const { connection } = jobs.deployment;
  const logicOf = (machine: string, key = 'k'): any =>
    code.actor(connection, machine as never, key);
  await jobs.start('k');
  if (hasSlot) await jobs.settle(logicOf('slot').start());
  const admin = (operation: string, machine: string, key = 'k'): Promise<any> =>
    jobs.settle((actorAdmin(connection) as any)[operation]({ machine, key }));
  const send = (machine: string, event: object, key?: string) =>
    jobs.settle(logicOf(machine, key).execute(event));
  const go = async (question: unknown) => {
    await send('m', { type: 'go', question });
    return admin('describe', 'm');
  };
  const seenBy = async (machine: string, key?: string) =>
    (await admin('describe', machine, key)).context.seen;
  return { jobs, logicOf, admin, send, go, seenBy };
}

const echo = { type: 'echo', value: 7 };

describe('an ask', () => {
  it.each([
    [echo, 7],
    [{ type: 'end' }, 'last'],
  ])('%j gets the reply of its step', async (question, output) => {
    expect(await (await start()).go(question)).toMatchObject({
      value: 'answered',
      context: { seen: [{ output }] },
    });
  });

  it('gets undefined from a step without a reply', async () => {
    const isEmpty = ({ event }: any) => event.output === undefined;
    const { go } = await start(
      askerWith({ invoke: { src, onDone: { ...onDone, guard: isEmpty } } }),
    );
    expect(await go({ type: 'note' })).toMatchObject({ value: 'answered' });
  });

  it.each([
    ['unhandled', 'puzzle', undefined],
    ['threw', 'crash', undefined],
    ['final', 'note', 'end'],
    ['failed', 'note', 'break'],
    ['missing', 'note', undefined],
  ])('is rejected as %s, and is not kept', async (reason, type, before) => {
    const { jobs, go, send, seenBy } = await start(undefined, { hasSlot: reason !== 'missing' });
    if (before) await send('slot', { type: before });
    expect(await go({ type })).toMatchObject({ value: 'refused' });
    const seen = JSON.stringify(await seenBy('m'));
    const fields = { code: 'ASK_REJECTED', reason, machine: 'slot', key: 'k' };
    expect(seen).toContain(JSON.stringify(fields).slice(1, -1));
    const { outbox } = jobs.instances[attachSearch]().store;
    expect([...outbox.inboxes.of('slot/k'), ...outbox.deadLetters.of('slot/k')]).toEqual([]);
  });

  it('is computed from the context and the event with which its state is entered', async () => {
    const entry = assign({ slot: 'k' });
    const on = {
      detour: {
        actions: [assign({ slot: 'other' }), raise({ type: 'go', question: echo } as never)],
      },
    };
    const { send, seenBy } = await start(askerWith({ entry, invoke: { src, onDone } }, on));
    await send('m', { type: 'detour' });
    expect(await seenBy('slot')).toEqual([echo]);
  });

  it.each([
    ['resume', 'answered'],
    ['forget', 'refused'],
  ])('waits for a paused receiver until its %s', async (operation, value) => {
    const { go, admin } = await start();
    await admin('pause', 'slot');
    expect(await go(echo)).toMatchObject({ value: 'asking' });
    await admin(operation, 'slot');
    expect(await admin('describe', 'm')).toMatchObject({ value });
  });

  it('that was given up is a late output, and does not answer the next one', async () => {
    const { go, admin, send, seenBy } = await start(
      askerWith(undefined, { '@lateOutput': { actions: note } }),
    );
    await admin('pause', 'slot');
    await go(echo);
    await send('m', { type: 'leave' });
    await go({ ...echo, value: 8 });
    await admin('resume', 'slot');
    expect(await seenBy('m')).toMatchObject([
      { type: '@lateOutput', machine: 'slot', key: 'k', output: 7 },
      { type: 'xstate.done.actor.q', output: 8 },
    ]);
  });

  it('is the only message of its actor', async () => {
    const on = { poke: { actions: sendTo('q', { type: 'note' }) } };
    const { jobs, go, admin, send } = await start(askerWith(undefined, on));
    await admin('pause', 'slot');
    await go(echo);
    for (const type of ['poke', 'leave']) await send('m', { type });
    await go(echo);
    await admin('forget', 'm');
    const inbox = jobs.instances[attachSearch]().store.outbox.inboxes.of('slot/k');
    expect(inbox.map(({ link }) => link!.kind)).toEqual(['ask', 'ask']);
  });

  it('fails an asker without onError, whose retry asks again', async () => {
    const m = askerWith({ invoke: { src, onDone } });
    const { jobs, go, admin, logicOf, seenBy } = await start(m, { hasSlot: false });
    expect(await go(echo)).toMatchObject({ status: 'error' });
    await jobs.settle(logicOf('slot').start());
    await admin('retry', 'm');
    expect([await seenBy('slot'), await seenBy('m')]).toMatchObject([[echo], [{ output: 7 }]]);
  });

  it('is answered by an instance that waits for its asker', async () => {
    const other = ask('m', ({ self }) => (self.id === 'k' ? 'j' : 'k'), echo);
    const on = { echo: { actions: reply(({ self }: any) => self.id) } };
    const { admin, send, seenBy } = await start(askerWith({ invoke: { src: other, onDone } }, on));
    await admin('pause', 'm');
    await send('m', { type: 'go' }, 'j');
    await admin('resume', 'm');
    await send('m', { type: 'go' });
    expect([await seenBy('m'), await seenBy('m', 'j')]).toMatchObject([
      [{ output: 'j' }],
      [{ output: 'k' }],
    ]);
  });

  it('works in a child machine', async () => {
    const inner = createMachine({
      initial: 'asking',
      states: {
        asking: { invoke: { src: ask('slot', 'k', echo), onDone: 'over' } },
        over: { type: 'final' },
      },
    });
    const { go } = await start(askerWith({ invoke: { src: inner, onDone } }));
    expect(await go(echo)).toMatchObject({ value: 'answered' });
  });

  it.each<[string, object, unknown]>([
    ['cannot be spawned', { entry: spawnChild(src) }, echo],
    ["the key of ask('slot')", { entry: assign({ slot: 7 }), invoke: { src } }, echo],
    ['event', { invoke: { src } }, 'echo'],
  ])('rejects its step with "%s"', async (text, asking, question) => {
    await expect((await start(askerWith(asking))).go(question)).rejects.toThrow(text);
  });
});

describe('a deploy', () => {
  it('keeps an open ask, and converts its event', async () => {
    const { jobs, go, admin, seenBy } = await start();
    await admin('pause', 'slot');
    await go(echo);
    const events = { echo: (old: any) => ({ ...old, value: old.value * 100 }) };
    const options = { version: 2, migratePayloads: { slot: { events } } };
    await jobs.deployment.deploy(replicate({ m: askerWith(), slot }, options as never));
    await admin('resume', 'slot');
    expect(await seenBy('slot')).toMatchObject([{ value: 700 }]);
    expect(await seenBy('m')).toMatchObject([{ output: 700 }]);
  });

  it('converts a reply that waits for its asker', async () => {
    const { jobs, go, admin, seenBy } = await start();
    await admin('pause', 'slot');
    await go(echo);
    await admin('pause', 'm');
    await admin('resume', 'slot');
    const actors = { q: { output: (old: number) => old * 100 } };
    const options = { version: 2, migratePayloads: { m: { actors } } };
    await jobs.deployment.deploy(replicate({ m: askerWith(), slot }, options as never));
    await admin('resume', 'm');
    expect(await seenBy('m')).toMatchObject([{ output: 700 }]);
  });

  it('keeps the asks of a state that it reorders, and starts one that it adds', async () => {
    const invocationOf = (value: number) => ({
      id: `q${value}`,
      src: ask('slot', (args) => args.context.slot, { ...echo, value }),
      onDone: { actions: note },
    });
    const codeOf = (...values: number[]) => askerWith({ invoke: values.map(invocationOf) });
    const { jobs, go, admin, seenBy } = await start(codeOf(1, 2));
    await admin('pause', 'slot');
    await go(echo);
    await jobs.deployment.deploy(replicate({ m: codeOf(3, 2, 1), slot }, { version: 2 }));
    await admin('resume', 'slot');
    expect(await seenBy('slot')).toMatchObject([{ value: 1 }, { value: 2 }, { value: 3 }]);
    expect(await seenBy('m')).toMatchObject([{ output: 1 }, { output: 2 }, { output: 3 }]);
  });
});

describe('below feature level 10', () => {
  it('a step that asks is rejected', async () => {
    const { go } = await start(undefined, { level: capabilities.asks - 1 });
    await expect(go(echo)).rejects.toMatchObject({ reason: 'unsupported' });
  });

  it('a group refuses the asks of other groups, which then wait', () => {
    const log = new InstancesLog(createMachine({}));
    const command = { duty: 'deliverAsks', messages: [] };
    const release = encodeVersions({ release: 0, rules: capabilities.separateRules });
    const upgrade = (rules: number) => log.apply({ duty: 'upgrade', release, rules });
    upgrade(capabilities.asks - 1);
    expect(() => log.apply(command)).toThrow('invalid system command');
    upgrade(capabilities.asks);
    expect(() => log.apply(command)).not.toThrow();
  });
});
