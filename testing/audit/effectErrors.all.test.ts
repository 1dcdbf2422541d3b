/** Compares the verdicts on actions and callbacks that do not run with real actors. */
import { createHash, randomUUID } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { runInThisContext } from 'node:vm';
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import {
  type AnyStateMachine,
  createActor,
  createMachine,
  emit,
  enqueueActions,
  forwardTo,
  fromCallback,
  fromPromise,
  sendParent,
  sendTo,
  stopChild,
} from 'xstate';
import { sendToInstance } from '../../services/replicated/messages/sendToInstance.js';
import { checkChart } from '../checkChart.js';

type Action = (args: any) => unknown;

declare let consol: any;
declare const gtag: any;
declare const localStorage: any;

const require = createRequire(import.meta.url);
const _ = require('lodash');
const bus = new EventEmitter();
const subject = new Subject();
const schema = require('zod').string();
const notify = (...values: unknown[]) => bus.emit('note', values);
const api = { nameOf: (user: any) => user.name };
const settings = { url: 'http://shop.test' };
const table = Object.freeze(Object.create(null));
const calls: any = [];
notify(api, settings);
const logger = new (class {
  #prefix = 'app';
  info(user: any) {
    notify(this.#prefix, user.name);
  }
})();

const chart = (open: object, sent: object = {}) =>
  createMachine({
    context: {
      user: null,
      count: 1,
      none: Object.freeze([]),
      names: Object.freeze(['a']),
      rows: [{ id: 1 }],
    },
    initial: 'open',
    states: { open: { on: { go: 'sent', skip: 'sent' }, ...open }, sent },
  } as never);
const listener = {
  id: 'listener',
  src: fromCallback(({ receive }) => receive((event: any) => notify(event.user.name))),
};
const Runs = ({ status }: any) => status !== 'error';
const canReach = { Sent: ({ value }: any) => value === 'sent' };

function statusOf(machine: AnyStateMachine): string {
  const actor = createActor(machine);
  actor.subscribe({ error() {} });
  if (actor.start().getSnapshot().status === 'active')
    actor.send({ type: 'go', kind: 'b', size: 0, items: [{ id: 1 }] });
  return actor.getSnapshot().status;
}

describe.each([false, true])('with children: %s', (children) => {
  const check = (machine: AnyStateMachine) =>
    checkChart(machine, { canReach, children, onWarning() {} });
  function expectError(machine: AnyStateMachine): void {
    const { isComplete, warnings } = check(machine);
    expect([isComplete, warnings.join()]).toEqual([false, expect.stringContaining('may throw')]);
    expect(statusOf(machine)).toBe('error');
  }
  function expectNoError(machine: AnyStateMachine): void {
    let count = 0;
    bus.removeAllListeners().on('note', () => count++);
    expect({ ...check(machine), count }).toMatchObject({ ok: true, warnings: [], count: 0 });
    expect(statusOf(machine)).toBe('active');
  }

  it.each<Action>([
    ({ context }) => _.last(context.none).id,
    ({ context }) => _.find(context.none).id,
    ({ context }) => _.nth(context.none, 0).trim(),
    ({ context }) => [..._.find(context.none)],
    ({ context }) => api.nameOf(_.find(context.none)),
    ({ context }) => _.forEach(context.names, (it: any) => it.owner.id),
    ({ context }) => _.find(context.names)?.owner.id,
    ({ context }) => existsSync('none') || context.user.name,
    ({ context }) => `${existsSync('none')}`.startsWith('f') && context.user.name,
    ({ context }) => [0].includes(bus.listenerCount('none')) && context.user.name,
    ({ context }) => schema.parse(context.count),
    ({ context }) => api.nameOf(context.user),
    ({ context }) => logger.info(context.user),
    ({ context }) => [import.meta.url, context.user.name],
    ({ context }) => Math.random() > 1e-12 && context.user.name,
    ({ context, event }) => 'kind' in event && context.user.name,
    ({ context, event }) => context.names.find((it: string) => it === event.kind).length,
    ({ context, event }) => event.items.map(() => context.user.name),
    ({ context, event: { kind } }) => {
      switch (kind) {
        case 'b':
          return context.user.name;
        default:
          return 0;
      }
    },
    () => Object.keys(_.find([])),
    () => _.find([])(),
    () => _.misspelt([]),
    ({ event }) => JSON.parse(event.kind),
    ({ event }) => new URL(event.kind),
    () => structuredClone({ notify }),
    () => consol.log('sent'),
    () => (consol = 1),
    () => (Date.now() as any).toISOString(),
    ({ context }) => new Date(Date.now() + context.ttlMs).toISOString(),
    () => table.toString(),
    () => calls.psuh(1),
    runInThisContext('{ const total = 0; () => total++ }', 'constant.js'),
    ({ self }) => self.sned(),
    ({ self }) => self.parent.id,
    ({ self }) => structuredClone({ self }),
    ({ system }) => system.host.id,
    ({ context, event }) => !event.size && event.size !== undefined && context.user.name,
    ({ context, event }) => event.size > -0.1 && event.size < 0.1 && context.user.name,
    ({ context, event }) => event.kind && !event.size && context.user.name,
    enqueueActions(({ enqueue, system }: any) => enqueue(() => system.gte())) as Action,
    enqueueActions(({ enqueue, context: { rows } }: any) => enqueue(() => rows.first.id)) as Action,
    emit((): any => {}) as Action,
    sendTo(({ context }: any) => context.names, { type: 'note' }) as Action,
  ])('an action that throws makes the search incomplete: %s', (exit) =>
    expectError(chart({ exit })),
  );

  it.each<Action>([
    ({ context }) => notify(_.last(context.names).length),
    ({ context }) => notify(_.find(context.none)?.id ?? 'none'),
    ({ context }) => {
      const found = _.find(context.none);
      if (found !== undefined) notify(found.id);
    },
    ({ context }) => _.map(context.names, notify),
    ({ context }) => subject.next({ id: randomUUID().slice(0, 8), count: context.count }),
    ({ context, event }) => notify(`${event.kind}`, context.user === null ? '' : context.user.name),
    ({ event }) => notify(event.kind.trim().toUpperCase(), JSON.stringify(event)),
    ({ event }) => notify(event.items.map(({ id }: any) => id).join(), event.items[0].id),
    ({ event }) => notify(event.error instanceof Error ? event.error.message : String(event.error)),
    ({ event }) => notify(`${event.kind}`, structuredClone({ items: event.items })),
    () => notify(new Date().toISOString().split('T')[1]!.slice(0, 8)),
    () => process.env.RAFTCHART_DEBUG && process.stdout.write('debug'),
    () => (async () => ({ id: (await _.find([])).id }))().catch(String),
    ({ event }) => {
      for (let index = 0; index < event.items.length; index++) notify(index);
    },
    () => typeof gtag === 'function' && gtag('sent'),
    () => notify(createHash('sha256').update('a').digest('hex')),
    () => calls.push(Date.now()),
    ({ self }) => notify(self.id, self.getSnapshot().value),
    ({ context }) => context.rows.forEach((it: any) => notify(it.id)),
    ({ context }) => {
      for (const { id } of context.rows) if (id < 0) throw new RangeError('negative');
    },
    ({ context, event }) => event.kind && !event.kind && context.user.name,
    ({ context, event }) => event.size > 9 && event.size <= 5 && context.user.name,
    ({ context, event }) => event.kind === 'a' && event.kind === 'b' && context.user.name,
    ({ context, event }) =>
      Array.isArray(event.items) && !Array.isArray(event.items) && context.user.name,
    ({ context }) => settings.url && !settings.url && context.user.name,
    enqueueActions(({ enqueue, event }) => enqueue(() => notify(event.type))) as Action,
    emit(() => ({ type: 'note', at: Date.now() })) as Action,
    () => 'gtag' in globalThis && gtag('sent'),
    () => notify(new URL('/orders', settings.url), new URL(`${settings.url}/orders`)),
    ({ event: { a } }) => notify(!a, !a, !a, !a, !a, !a, !a, !a, !a),
    () => Promise.resolve().then(String).catch(String),
    () => logger.info({ name: Buffer.from('a').toString('hex') }),
    () => {
      try {
        return _.find([]).id;
      } catch {
        return notify('none');
      }
    },
  ])('an action that only notifies leaves it complete: %s', (exit) =>
    expectNoError(chart({ exit })),
  );

  it('a callback is checked like an action', () => {
    const invoking = (body: (args: any) => any) => chart({ invoke: { src: fromCallback(body) } });
    expectError(invoking(({ input }) => input.name));
    expectError(invoking(({ sendBack }) => sendBack()));
    expectError(invoking(({ self }) => self.sned()));
    expectError(invoking((args) => args.emit()));
    expectError(invoking(() => subject.subscribe()));
    expectError(invoking(async () => {}));
    expectError(
      chart({ invoke: listener, on: { go: { actions: sendTo('listener', { type: 'note' }) } } }),
    );
    expectError(invoking(() => () => _.find([]).id));
    expectNoError(
      invoking(({ sendBack }) => {
        const subscription = subject.subscribe((it: any) => sendBack({ type: it.type }));
        const timer = setInterval(notify, 1_000);
        return () => [subscription.unsubscribe(), clearInterval(timer)];
      }),
    );
  });

  it('an action sees the outside state of its own path', () => {
    const stack: { id: number }[] = [];
    expectNoError(chart({ entry: () => stack.push({ id: 1 }), exit: () => stack.pop()!.id }));
    let request: AbortController | undefined;
    const entry = () => (request = new AbortController());
    const exit = () => [request!.abort(), (request = undefined)];
    const release = () => (request ? request.abort() : undefined);
    expectNoError(chart({ entry, exit }, { entry: release }));
    expectError(chart({ entry, exit }, { entry: exit }));
  });

  it.each([
    ['logIn', 'go'],
    ['go', 'logIn'],
  ])('another path does not set up outside state: %s first', (...types) => {
    let session: any;
    const actions: Record<string, Action> = {
      logIn: () => void (session = {}),
      go: () => void (session.isSeen = true),
    };
    const on = types.map((type) => [type, { target: 'sent', actions: actions[type] }]);
    expectError(chart({ on: Object.fromEntries(on) }));
  });

  it('an action may use what a running callback has set up', () => {
    let socket: any;
    const src = fromCallback(() => {
      socket = new EventEmitter();
      return () => (socket = undefined);
    });
    expectNoError(
      chart({ invoke: { src }, on: { skip: 'sent', go: { actions: () => socket.emit('go') } } }),
    );
  });

  it('the result of a promise has only the members that XState gives it', () => {
    const src = fromPromise(async () => ({ id: 1 }));
    const passes = (actions: Action) =>
      check(chart({ invoke: { src, onDone: { actions }, onError: 'sent' } })).ok;
    expect(passes(({ event }) => notify(event.output.id))).toBe(true);
    expect(passes(({ event }) => notify(event.data.id))).toBe(false);
  });

  it('a built-in action that XState cannot execute does not pass', () => {
    const twin = { src: fromCallback(() => {}), systemId: 'twin' };
    for (const open of [{ exit: stopChild(({ self }) => self) }, { invoke: [twin, twin] }]) {
      expect(() => checkChart(chart(open), { canReach, children, strict: true })).toThrow(
        /stop|twin/u,
      );
      expect(statusOf(chart(open))).toBe('error');
    }
  });

  it('no counterexample leads through an action that may throw', () => {
    const invariants = { Open: ({ value }: any) => value === 'open' };
    const find = (open: object) =>
      checkChart(chart(open), { invariants, children, onWarning() {} }).counterexample;
    const inChild = (entry: Action) => ({ invoke: { src: createMachine({ entry }) } });
    expect(find({ entry: () => _.find([]).id })).toBeUndefined();
    expect(find(inChild(() => _.find([]).id))).toBeUndefined();
    expect(find(inChild(() => notify()))?.events).toEqual([{ type: 'go' }]);
  });

  it.each<object>([
    { exit: ({ context, event: { ...rest } }: any) => rest.kind && context.user.name },
    { exit: () => console.log(Date.now()) },
    { exit: () => localStorage.clear() },
  ])('a run on guessed data needs an assumption: %#', (open) => {
    expect(check(chart(open))).toMatchObject({ ok: true, assumptions: expect.any(Array) });
    expect(checkChart(chart(open), { invariants: { Runs }, children, onWarning() {} }).ok).toBe(
      false,
    );
  });

  const refute = (open: object) =>
    checkChart(chart({ on: { go: 'sent' }, ...open }), {
      invariants: { Open: ({ value }) => value === 'open' },
      children,
      onWarning() {},
    });
  const user = { name: '1' };
  const greet: Action = ({ event }) => notify(event.user.name);
  const forwarding = (invoke: object) => ({
    invoke,
    initial: 'first',
    on: {},
    states: {
      first: { on: { go: { target: 'second', actions: forwardTo('listener') } } },
      second: {},
    },
  });
  it.each<[object, object]>([
    [{ exit: ({ event }: any) => notify(event.id, event.user?.name) }, {}],
    [{ exit: greet }, { user }],
    [
      { exit: enqueueActions(({ enqueue, event }: any) => enqueue(() => notify(event.user.name))) },
      { user },
    ],
    [
      {
        exit: ({ event }: any) =>
          notify(event.text.trim(), event.tags.map(String), event.items[0].price.toFixed(2)),
      },
      { text: '1', tags: [], items: [{ price: 1 }] },
    ],
    [forwarding(listener), { user }],
    [
      forwarding({ id: 'listener', src: createMachine({ on: { go: { actions: greet } } }) }),
      { user },
    ],
  ])('a counterexample has the payload that its effects need: %#', (open, payload) => {
    const machine = chart(open);
    const Stays = (it: any) => !it.matches('sent') && !it.matches({ open: 'second' });
    const { events } = checkChart(machine, { invariants: { Stays }, children, onWarning() {} })
      .counterexample!;
    expect(events).toEqual([{ type: 'go', ...payload }]);
    const actor = createActor(machine).start();
    actor.send(events[0]!);
    expect([Stays(actor.getSnapshot()), Runs(actor.getSnapshot())]).toEqual([false, true]);
  });

  it('a failure for which no payload is found is a warning', () => {
    expect(refute({ exit: ({ event }: any) => notify('id' in event.user) })).toMatchObject({
      ok: false,
      isComplete: false,
      counterexample: undefined,
      warnings: expect.arrayContaining([expect.stringContaining('needs a payload of go')]),
    });
  });

  it.each<Action>([
    () => [`${table.name}'s`, (async () => {})().then(() => notify('late'))],
    () => (Array as any).fromAsync?.([1], notify),
    () => {
      throw new (class extends Error {
        override get message() {
          return String(notify());
        }
      })();
    },
    () => (Error.stackTraceLimit += 1),
  ])('no effect escapes from a dry run: %s', async (exit) => {
    const { stackTraceLimit } = Error;
    let count = 0;
    bus.removeAllListeners().on('note', () => count++);
    refute({ entry: ({ context }: any) => context.count++, exit });
    await new Promise(setImmediate);
    expect([count, Error.stackTraceLimit]).toEqual([0, stackTraceLimit]);
  });

  it('the verdict names a parent that only the model supplies', () => {
    const entry = sendParent({ type: 'note' });
    const options = { invariants: { Runs }, children, strict: true };
    expect(checkChart(chart({ entry }), options)).toMatchObject({
      ok: true,
      assumptions: ['the machine has a parent'],
    });
    expect(check(chart({ invoke: { src: createMachine({ entry }) } })).assumptions).toBeUndefined();
  });

  it('only the functions of a message are examined', () => {
    expectNoError(chart({ exit: sendToInstance('stock', 'lamp', { type: 'take', ids: [1] }) }));
    const exit = sendToInstance('stock', () => settings.url, { type: 'take' });
    expect(check(chart({ exit })).warnings).toEqual([expect.stringContaining('settings.url')]);
  });

  it('the verdict names the calls that it takes to return', () => {
    expect(check(chart({ exit: () => notify() })).assumptions).toContain(
      'bus.emit causes no error',
    );
    expect(check(chart({ exit: () => console.log('sent') })).assumptions).toBeUndefined();
  });
});
