/** What makes a search of `checkChart` incomplete, and which failures it still reports. */
import assert from 'node:assert';
import { randomInt, randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { BehaviorSubject } from 'rxjs';
import { afterAll, describe, expect, it, vi } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  enqueueActions,
  fromCallback,
  fromPromise,
  fromTransition,
  sendTo,
  spawnChild,
} from 'xstate';
import { checkChart } from './checkChart.js';
import { testEvents } from './replay.js';

const canReach = { Sent: ({ value }: { value: unknown }) => value === 'sent' };
const onWarning = () => {};

describe('a complete search', () => {
  const src = fromPromise(async () => {});
  const chart = (open: object, context: object = {}) =>
    createMachine({ context, initial: 'open', states: { open, sent: {} } } as never);
  const guarded = (guard: (args: any) => boolean) => ({ on: { go: { guard, target: 'sent' } } });
  const acting = (actions: unknown) => ({ on: { go: { actions, target: 'sent' } } });
  const Alive = ({ status }: { status: string }) => status !== 'error';
  const invariants = { Unsent: (snapshot: any) => !canReach.Sent(snapshot) };
  class Counter {
    #count = 0;
    next = () => ++this.#count;
  }
  let outside = 0;
  let isSet = false;
  const set = () => (isSet = true);
  const { now } = Date;
  const boundNow = performance.now.bind(performance);
  const store = {
    count: 0,
    items: [] as unknown[],
    increment() {
      this.count++;
    },
  };
  const labels = { open: '' };
  const cache = new Map<string, unknown>();
  const serialize = (value: unknown) => cache.set('text', JSON.stringify(value));
  const keep = (value: unknown) => cache.set('value', value);
  const sharing = (entry: unknown, guard: () => boolean) => ({ entry, ...guarded(guard) });

  it.each<[string, object]>([
    ['a kept object', { entry: ({ context }: any) => keep(context.cart) }],
    ['a write to the context', { entry: ({ context }: any) => context.cart.push(1) }],
    ['a child machine', { invoke: { src: createMachine({}) } }],
    ['a random id', { exit: assign({ id: () => randomUUID() }) }],
    ['a counter', { exit: assign({ id: () => outside++ }) }],
    ['a timestamp', { exit: assign({ at: () => Date.now() }) }],
  ])('is not needed for a counterexample behind %s', (_, open) => {
    const states = { open: { ...open, on: { go: 'lost' } }, lost: { on: { go: 'lost' } } };
    const machine = createMachine({ context: { cart: [] }, initial: 'open', states } as never);
    const Open = ({ value }: { value: unknown }) => value === 'open';
    for (const conditions of [{ invariants: { Open } }, { canReach: { Open } }])
      expect(checkChart(machine, { ...conditions, onWarning })).toMatchObject({
        isComplete: false,
        counterexample: { events: [{ type: 'go' }] },
      });
  });

  const folder = mkdtempSync(`${tmpdir()}/raftchart-dry-`);
  afterAll(() => rmSync(folder, { recursive: true }));
  const count = ({ context }: any) => context.count++;
  /** Charts whose real actor takes `go` if `max` is 1, but not if 0. The model always does. */
  const skipping: Record<string, (max: number) => object> = {
    'a write to the context': (max) => ({
      entry: count,
      ...guarded(({ context }) => context.count <= max),
    }),
    'a write beside a file': (max) => ({
      entry: (args: any) => [writeFileSync(`${folder}/log`, ''), count(args)],
      ...guarded(({ context }) => context.count <= max),
    }),
    'a variable'(max) {
      let total = 0;
      return sharing(
        () => total++,
        () => total <= max,
      );
    },
    'an instance'(max) {
      const tally = new (class {
        seen = new Set();
        note() {
          this.seen.add(1);
        }
      })();
      return sharing(
        () => tally.note(),
        () => tally.seen.size <= max,
      );
    },
    'a promise'(max) {
      let total = 0;
      return { invoke: { src: fromPromise(async () => total++) }, ...guarded(() => total <= max) };
    },
    'an event to itself': (max) => ({
      entry: ({ self }: any) => self.send({ type: 'count' }),
      on: {
        count: { actions: assign({ count: 1 }) },
        ...guarded(({ context }) => context.count <= max).on,
      },
    }),
    'an error': (max) =>
      sharing(
        () => [undefined, 'a'][max]!.length,
        () => true,
      ),
  };
  it.each(Object.keys(skipping))('has a counterexample behind %s if a real actor does', (name) => {
    for (const max of [0, 1]) {
      const machine = chart(skipping[name]!(max), () => ({ count: 0 }));
      const { counterexample } = checkChart(machine, { invariants, onWarning });
      expect(readdirSync(folder)).toEqual([]);
      const actor = createActor(machine);
      actor.subscribe({ error() {} });
      actor.start().send({ type: 'go' });
      rmSync(`${folder}/log`, { force: true });
      const { value, context } = actor.getSnapshot();
      expect(value).toBe(max === 1 ? 'sent' : 'open');
      expect(counterexample?.snapshot.context).toEqual(max === 1 ? context : undefined);
    }
  });

  const subject = new BehaviorSubject(false);
  const hidden = new Counter();
  it.each([
    sharing(
      () => subject.next(true),
      () => !subject.value,
    ),
    sharing(
      () => hidden.next(),
      () => hidden.next() > 0,
    ),
    sharing(
      () => writeFileSync(`${folder}/flag`, ''),
      () => !existsSync(`${folder}/flag`),
    ),
    sharing(
      () => (process.env.RAFTCHART_FLAG = '1'),
      () => !process.env.RAFTCHART_FLAG,
    ),
  ])('neither performs nor ignores an effect on foreign state (%#)', (open) => {
    expect(checkChart(chart(open), { invariants, onWarning })).toMatchObject({
      ok: false,
      counterexample: undefined,
    });
    expect([subject.value, readdirSync(folder), process.env.RAFTCHART_FLAG]).toEqual([
      false,
      [],
      undefined,
    ]);
  });

  it('confirms a dead end behind a guard, unless skipped code leads out of it', () => {
    const { on } = guarded(({ context }) => context.count > 3);
    const check = (open: object) =>
      checkChart(
        chart(open, () => ({ count: 0, at: Date.now() })),
        { canReach, onWarning },
      ).counterexample;
    expect(check({ entry: count, on })?.message).toBe('Sent is out of reach at the beginning');
    expect(check({ on: { ...on, count: { actions: count } } })).toBeUndefined();
    let total = 0;
    expect(
      check({ on: { ...guarded(() => total > 3).on, count: { actions: () => total++ } } }),
    ).toBeUndefined();
  });

  it('lists the steps by which a child machine gives its result', () => {
    const check = (busy: object) => {
      const child = createMachine({ initial: 'busy', states: { busy, end: { type: 'final' } } });
      return checkChart(chart({ invoke: { id: 'job', src: child, onDone: 'sent' } }), {
        invariants,
        onWarning,
      }).counterexample;
    };
    expect(check({ after: { 5: 'end' } })?.events).toEqual([
      { type: 'xstate.after.5.(machine).busy' },
    ]);
    expect(check({})).toBeUndefined();
  });

  it('confirms a failure of a chart that changes its context in place', () => {
    const list: number[] = [];
    const machine = chart(acting(assign(({ context }: any) => ({ size: context.list.push(1) }))), {
      list,
    });
    const Empty = ({ context }: any) => context.list.length === 0;
    const { counterexample } = checkChart(machine, { invariants: { Empty }, onWarning });
    expect(counterexample).toMatchObject({
      events: [{ type: 'go' }],
      snapshot: { context: { list: [1] } },
    });
    expect(list).toEqual([]);
  });

  it('warns of a failure that it cannot confirm', () => {
    const entry = ({ context }: any) => context.rows.map((row: any) => row.count++);
    const open = { entry, ...guarded(({ context }) => context.rows[0].count === 0) };
    const verdict = checkChart(chart(open, { rows: [{ count: 0 }] }), { invariants });
    expect(verdict).toMatchObject({ ok: false, counterexample: undefined });
    expect(verdict.warnings.join()).toContain(
      'perhaps not in a real actor, Unsent does not hold after go',
    );
  });

  const nested = (depth: number, inner = () => isSet): (() => boolean) =>
    depth === 0 ? inner : nested(depth - 1, () => inner());
  const rules = [() => isSet];
  class Reader {
    value = isSet;
  }
  it.each<[string, object, object?]>([
    ['reads isSet', sharing(set, nested(8))],
    ['reads isSet', sharing(set, () => new Reader().value)],
    ['reads isSet', sharing(set, () => rules.some((rule) => rule()))],
    ['reads isSet', guarded(nested(60))],
    ['isSet, which may be assigned', guarded(() => isSet)],
    ['which other code', guarded(() => store.items.length > 0)],
    ['cache.has, which other code', guarded(() => cache.has('none'))],
    ['reads its input', {}, ({ input }: any) => ({ isAdmin: input?.isAdmin })],
    ['reads its input', { entry: assign(({ event }: any) => ({ user: event.input })) }],
  ])('names what it cannot vary: %s (%#)', (reason, open, context) => {
    const { ok, warnings } = checkChart(chart(open, context), { invariants, onWarning });
    expect(warnings.join()).toContain(reason);
    expect(ok).toBe(false);
  });

  it('proves nothing of an action that may throw', () => {
    const check = (action: unknown) =>
      checkChart(chart(acting(action)), { invariants: { Alive }, onWarning });
    const { ok, warnings } = check(() => {
      throw new Error('broken');
    });
    expect([ok, warnings]).toEqual([false, [expect.stringContaining('may throw')]]);
    expect(check(() => ({ throw: 'throw' }).throw).ok).toBe(true);
    expect(check(vi.fn()).ok).toBe(true);
  });

  const nameOf = (user: any) => user.name;
  it.each<[string, unknown]>([
    ['may throw', ({ context }: any) => console.log(context.user.name)],
    ['may throw', ({ context }: any) => [existsSync('none'), nameOf(context.user)]],
    ['may throw', ({ context }: any) => JSON.parse(context.text)],
    ['may throw', ({ context }: any) => assert.ok(context.user)],
    ['may throw', enqueueActions(({ context, enqueue }: any) => enqueue(() => context.user.name))],
    ['may throw', ({ context, self }: any) => `${self.id} ${context.user.name}`],
    ['may throw', ({ context, event }: any) => `${event.by} ${context.user.name}`],
    ['may throw', ({ context }: any) => [existsSync('none'), context.text.toFixed()]],
    ['may throw', ({ context }: any) => [existsSync('none'), assert.ok(context.text, 'empty')]],
    ['may throw', ({ context }: any) => ['while saving', new Date(0), context.user.name]],
    ['through store.items', () => store.items.push(1)],
  ])('finds what an action hides: %s (%#)', (reason, action) => {
    const machine = chart(acting(action), { user: null, text: '', items: store.items });
    expect(() => checkChart(machine, { canReach, strict: true })).toThrow(reason);
  });

  it.each<unknown>([
    ({ event }: any) => console.log(event.user.page),
    () => structuredClone(process.env),
    async ({ context }: any) => context.user.name,
    enqueueActions(({ context, enqueue }: any) => enqueue(() => console.log(context.cart))),
  ])('takes calls outside the program to return (%#)', (action) => {
    expect(checkChart(chart(acting(action), { cart: [] }), { canReach, strict: true }).ok).toBe(
      true,
    );
  });

  it('does not rule out an error of such a call', () => {
    const machine = chart(acting(() => readdirSync('none')));
    expect(() => checkChart(machine, { invariants: { Alive }, strict: true })).toThrow(
      'cannot prove that readdirSync causes no error',
    );
  });

  const listening = (body: (args: any) => any) => ({ invoke: { src: fromCallback(body) } });
  it.each<[boolean, object]>([
    [false, listening(({ input }) => input.name)],
    [
      false,
      listening(
        ({ input }) =>
          () =>
            input.close(),
      ),
    ],
    [false, acting(({ context, event }: any) => event.kind === 'a' && context.user.name)],
    [true, listening(({ sendBack }) => sendBack({ type: 'go' }))],
    [true, acting(({ self }: any) => console.log(`${self.id}`))],
  ])('rules out errors only after a whole dry run: %s (%#)', (ok, open) => {
    expect(checkChart(chart(open), { invariants: { Alive }, onWarning }).ok).toBe(ok);
  });

  it('accepts a resource that each of two paths releases', () => {
    let request: AbortController | undefined;
    const entry = () => (request = new AbortController());
    const exit = () => [request!.abort(), (request = undefined)];
    const machine = chart({ entry, exit, on: { go: 'sent', skip: 'sent' } });
    expect(checkChart(machine, { canReach, strict: true }).ok).toBe(true);
  });

  it.each([false, true])('causes no effect in a replay, with children: %s', (children) => {
    const calls: unknown[] = [];
    const note = (value: unknown) => calls.push(value);
    const other = createActor(createMachine({ on: { go: { actions: note } } })).start();
    const job = fromPromise(async () => note('job'));
    // A function that uses a private name cannot be copied.
    const { steps } = new (class {
      #id = 'job';
      steps = [
        enqueueActions(({ enqueue }) => enqueue(() => note(this.#id))),
        assign({ job: ({ spawn }) => spawn(job, { id: this.#id } as never) }),
      ];
    })();
    const check = (step: unknown) =>
      checkChart(chart(acting([count, step])), { invariants, children, onWarning });
    for (const step of steps) expect(check(step).ok).toBe(false);
    for (const step of [
      sendTo(other, { type: 'go' }),
      enqueueActions(({ enqueue }) => enqueue(() => note(1))),
    ])
      expect(check(step).counterexample).toBeDefined();
    expect(calls).toEqual([]);
  });

  it('proves nothing of the snapshot of an outside actor', () => {
    const other = createActor(chart(acting([]))).start();
    const open = sharing(sendTo(other, { type: 'go' }), () => true);
    const { on } = guarded(({ context }) => context.other.getSnapshot().value === 'open');
    expect(() => checkChart(chart({ ...open, on }, { other }), { canReach, strict: true })).toThrow(
      'outside actor',
    );
  });

  it('examines a function of the context only if a step may call it', () => {
    const context = { isOn: () => isSet };
    const check = (open: object) => checkChart(chart(open, context), { canReach, onWarning }).ok;
    expect(check(acting((args: any) => args.context.isOn()))).toBe(true);
    expect(check(guarded((args) => !args.context.isOn()))).toBe(false);
  });

  it('accepts an input that is stated to be undefined', () => {
    const machine = chart({}, ({ input }: any) => ({ input }));
    expect(checkChart(machine, { invariants, input: undefined }).ok).toBe(true);
  });

  it('needs an inspector only for outside variables', () => {
    const spy = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
    const check = (guard: () => boolean) =>
      checkChart(chart(guarded(guard)), { canReach, onWarning });
    try {
      expect(check(() => !isSet).warnings.join()).toContain('cannot see isSet');
      expect(check(() => Math.abs(1) > 0).ok).toBe(true);
    } finally {
      spy.mockRestore();
    }
  });

  it('proves nothing of a variable that an action sets', () => {
    const options = { invariants: { Unset: () => !isSet }, strict: true };
    expect(() => checkChart(chart(acting(set)), options)).toThrow('reads isSet');
  });

  it('shows a listed event without a transition to an `always` guard', () => {
    const machine = chart({ always: guarded(({ event }) => event.type === 'other').on.go });
    const options = { canReach, strict: true };
    expect(() => checkChart(machine, options)).toThrow('events that have no transition');
    expect(checkChart(machine, { ...options, events: [{ type: 'other' }] }).ok).toBe(true);
  });

  it.each([
    { events: ({ value }: any) => (value === 'a' ? [{ type: 'xstate.error.actor.job' }] : []) },
    { events: () => [], unreachable: { 'a: xstate.error.actor.job line 1': 'cannot fail' } },
  ])('rejects a promise whose id the test mentions for another state (%#)', (options: object) => {
    const invoke = { id: 'job', src };
    const states = { a: { invoke: { ...invoke, onDone: 'b', onError: 'b' } }, b: { invoke } };
    const machine = createMachine({ initial: 'a', states } as never);
    const { counterexample } = checkChart(machine, { ...options, invariants: { Alive } });
    expect(counterexample?.events).toHaveLength(2);
  });

  it('needs children to know whether a system id is in use', () => {
    const look = { actions: assign(({ system }) => ({ isUsed: system.get('job') !== undefined })) };
    const open = { invoke: { src, systemId: 'job', onDone: 'sent', onError: 'sent' } };
    const machine = createMachine({
      initial: 'open',
      states: { open, sent: { on: { look } } },
    } as never);
    expect(() => checkChart(machine, { canReach, strict: true })).toThrow('system id job');
    expect(checkChart(machine, { canReach, strict: true, children: true }).ok).toBe(true);
  });

  describe.each([false, true])('with children: %s', (children) => {
    it.each<[string, object, object?]>([
      ['reads the clock', guarded(() => Date.now() > 0)],
      ['reads a random number', guarded(() => Math.random() < 2)],
      [
        'reads a random number',
        guarded(() => crypto.getRandomValues(new Uint8Array(1)).length > 0),
      ],
      ['reads the clock', guarded(() => process.hrtime()[0] < 0)],
      ['reads the clock', guarded(() => now() < 0)],
      ['reads the clock', guarded(() => boundNow() < 0)],
      ['reads the clock', guarded(({ context }) => context.now() < 0), { now }],
      ['reads the clock', guarded(() => new Intl.DateTimeFormat().format() === '')],
      ['reads a random number', guarded(() => randomInt(9) < 0)],
      [
        'reads isSet',
        sharing(
          () => set(),
          () => isSet,
        ),
      ],
      [
        'reads store',
        sharing(
          () => store.increment(),
          () => store.count > 0,
        ),
      ],
      [
        'reads store',
        sharing(
          () => store.items.push(1),
          () => store.items.length > 0,
        ),
      ],
      [
        'reads cache',
        sharing(
          () => keep(1),
          () => cache.has('value'),
        ),
      ],
      ['reads outside', guarded(() => ++outside < 0)],
      ['different results', guarded(() => ++outside % 2 === 0)],
      ['needs a payload', guarded(({ event }) => 'force' in event)],
      ['needs a payload', acting(assign(({ event }) => ({ ...event })))],
      ['needs a payload', acting(assign(({ event }) => ({ event })))],
      ['needs a type', { on: { '*': { guard: () => true, target: 'sent' } } }],
      ['instance of Counter', {}, { counter: new Counter() }],
      ['instance of WeakSet', {}, { seen: new WeakSet() }],
      ['a function that a step creates', acting(assign(() => ({ undo: () => 1 })))],
      ['in place', guarded(({ context }) => context.list.push(1) > 0), { list: [] }],
      ['only built-in actions', acting(({ self }: any) => self.send({ type: 'go' }))],
      ['only built-in actions', acting(({ system }: any) => system.get('a')?.send({ type: 'go' }))],
      [
        'only built-in actions',
        acting(({ context }: any) => context.rows.map((it: any) => it.count++)),
        { rows: [{ count: 0 }] },
      ],
      [
        'only built-in actions',
        acting(
          enqueueActions(({ enqueue, self: actor }) => enqueue(() => actor.send({ type: 'go' }))),
        ),
      ],
      [
        'only built-in actions',
        acting(
          enqueueActions(({ enqueue }) => {
            let id = '';
            enqueue(() => (id = randomUUID()));
            enqueue.assign(() => ({ id }));
          }),
        ),
      ],
      ['reads isSet', acting(enqueueActions(({ enqueue }) => enqueue(assign(() => ({ isSet })))))],
      ['only built-in actions', acting(({ context }: any) => context.count++)],
      ['only built-in actions', acting(({ context: { list } }: any) => list.push(1)), { list: [] }],
      [
        'through its input',
        {
          invoke: {
            src: fromPromise(async ({ input }: any) => input.push(1)),
            input: ({ context }: any) => context.list,
          },
        },
        { list: [] },
      ],
      ['what it sends is unknown', { invoke: { src: fromTransition(() => 0, 0) } }],
      ['has no `id`', { entry: spawnChild(src) }],
      ['another with that id', { on: { go: { actions: spawnChild(src, { id: 'job' }) } } }],
      [
        'snapshot of job is read',
        {
          invoke: { id: 'job', src },
          ...acting(
            assign(({ self }: any) => ({
              output: self.getSnapshot().children.job.getSnapshot().output,
            })),
          ),
        },
      ],
    ])('is impossible: %s (%#)', (reason, open, context) => {
      const options = { invariants: { Any: () => true }, children, limit: 20, onWarning };
      const { isComplete, warnings } = checkChart(chart(open, context), options);
      expect(warnings.join()).toContain(reason);
      expect(isComplete).toBe(false);
    });

    it.each<[object, object?]>([
      [acting(({ context, self }: any) => console.log('send', self.id, context.count === 1))],
      [
        acting(assign({ error: () => new TypeError('no') })),
        { format: String, url: new URL('a:b'), bytes: Buffer.from('a') },
      ],
      [acting(({ context }: any) => serialize(context.cart)), { cart: [] }],
      [acting(({ context }: any) => keep(structuredClone(context.cart))), { cart: [] }],
      [
        sharing(
          () => store.increment(),
          () => labels.open === '',
        ),
      ],
      [
        sharing(
          vi.fn(),
          vi.fn(() => true),
        ),
      ],
      [
        sharing(
          () => assert.ok(true),
          () => assert.ok(true) === undefined,
        ),
      ],
      [
        acting(
          assign(() => {
            cache.set('seen', 1);
            return {};
          }),
        ),
      ],
      [guarded(() => new Intl.DateTimeFormat().format(0) !== '')],
      [{ invoke: { src: fromCallback(() => {}) }, on: { 'key.*': 'sent' } }],
      [{ invoke: { src, onDone: 'sent', onError: { target: 'open', reenter: true } } }],
      [{ entry: sendTo(({ self }) => self, { type: 'go' }), on: { go: 'sent' } }],
    ])('is possible for an ordinary chart (%#)', (open, context) => {
      expect(checkChart(chart(open, context), { canReach, children, strict: true }).ok).toBe(true);
    });

    it('resolves a promise that has the id of an earlier callback', () => {
      const invoke = { id: 'job', onDone: '#(machine).sent' };
      const states = {
        listening: { invoke: { ...invoke, src: fromCallback(() => {}) }, on: { go: 'sending' } },
        sending: { invoke: { ...invoke, src } },
      };
      const machine = chart({ initial: 'listening', states });
      expect(checkChart(machine, { invariants, children, onWarning }).counterexample?.message).toBe(
        'Unsent does not hold after go → xstate.done.actor.job',
      );
    });

    it('settles a promise once', () => {
      const machine = chart({ invoke: { id: 'job', src, onDone: 'sent', onError: 'open' } });
      expect(checkChart(machine, { canReach, children }).counterexample?.message).toBe(
        'Sent is out of reach after xstate.error.actor.job',
      );
    });

    it.each([[[]], [() => []]])('rejects a promise that has no onError (%#)', async (events) => {
      const machine = chart({ invoke: { id: 'job', src, onDone: 'sent' } });
      const { counterexample } = checkChart(machine, { invariants: { Alive }, events, children });
      const statuses: string[] = [];
      const sut = () => ({ send() {}, check: ({ status }: any) => statuses.push(status) });
      await testEvents(machine, { events: counterexample!.events, sut, children });
      expect(statuses).toEqual(['active', 'error']);
    });

    it('tells a constant from its copy', () => {
      const saved = { text: '' };
      const { on } = guarded(({ context }) => context.draft !== saved);
      const edit = { actions: assign({ draft: () => ({ ...saved }) }) };
      const verdict = checkChart(chart({ on: { ...on, edit } }, { draft: saved }), {
        invariants,
        children,
      });
      expect(verdict.counterexample?.message).toBe('Unsent does not hold after edit → go');
    });

    it('is not needed for a counterexample, unless that depends on the stopped clock', () => {
      const options = { invariants, children, onWarning };
      const stamp = () => ({ at: Date.now() });
      expect(checkChart(chart(acting(assign(stamp))), options).counterexample).toBeDefined();
      const { go } = guarded(({ context }) => Date.now() - context.at < 50).on;
      const verdict = checkChart(chart({ after: { 100: go } }, stamp), options);
      expect(verdict).toMatchObject({ ok: false, counterexample: undefined });
    });
  });
});
