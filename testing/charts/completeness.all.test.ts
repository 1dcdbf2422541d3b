/** What makes a search of `checkChart` incomplete, and which failures it still reports. */
import { randomUUID } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import {
  assign,
  createActor,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromPromise,
  fromTransition,
  log,
  raise,
  sendParent,
  sendTo,
  spawnChild,
} from 'xstate';
import { checkChart } from './checkChart.js';
import { testEvents } from './replay.js';

const canReach = { Sent: ({ value }: { value: unknown }) => value === 'sent' };

describe('a complete search', () => {
  const src = fromPromise(async () => {});
  const chart = (open: object, context: object = {}) =>
    createMachine({ context, initial: 'open', states: { open, sent: {} } } as never);
  const guarded = (guard: (args: any) => boolean) => ({ on: { go: { guard, target: 'sent' } } });
  const acting = (actions: unknown) => ({ on: { go: { actions, target: 'sent' } } });
  const staying = (update: (context: any) => object) => ({
    on: { go: 'sent', stay: { actions: assign(({ context }) => update(context)) } },
  });
  const Alive = ({ status }: { status: string }) => status !== 'error';
  const invariants = { Unsent: (snapshot: any) => !canReach.Sent(snapshot) };
  class Counter {
    #count = 0;
    next() {
      return ++this.#count;
    }
  }
  let outside = 0;

  it('is not needed for a counterexample behind a counter', () => {
    const open = { exit: assign({ id: () => outside++ }) };
    const states = { open: { ...open, on: { go: 'lost' } }, lost: { on: { go: 'lost' } } };
    const machine = createMachine({ context: { cart: [] }, initial: 'open', states } as never);
    const Open = ({ value }: { value: unknown }) => value === 'open';
    for (const conditions of [{ invariants: { Open } }, { canReach: { Open } }])
      expect(checkChart(machine, { ...conditions })).toMatchObject({
        isComplete: false,
        counterexample: { events: [{ type: 'go' }] },
      });
  });

  it('has only a doubt about a failure of a chart that changes its context in place', () => {
    const open = guarded(({ context }) => context.list.push(1) > 1);
    const verdict = checkChart(chart(open, { list: [] }), { invariants });
    expect(verdict).toMatchObject({ ok: false, counterexample: undefined });
    expect(verdict.message).toContain('real actor, Unsent does not hold after go');
  });

  it('accepts a value that does not repeat if `abstract` leaves it out', () => {
    const machine = chart(acting(assign({ id: () => randomUUID() })));
    const abstract = ({ value }: any) => value;
    expect(checkChart(machine, { canReach, abstract }).ok).toBe(true);
  });

  it.each([({ context }: any) => !(context.roll > 0.999), () => Date.now() > 0])(
    'is impossible if a condition depends on chance (%#)',
    (Holds) => {
      const machine = chart(acting(assign({ roll: () => Math.random() })));
      expect(checkChart(machine, { invariants: { Holds } }).isComplete).toBe(false);
    },
  );

  describe('names an outside sender', () => {
    const go = { type: 'go' };
    const sendersOf = (open: object, options: object) =>
      checkChart(chart(open), options)
        .doubts.filter(({ name }) => name.startsWith('outside-sender:'))
        .map(({ name }) => name.split(':')[1]);
    const parent = (onDone: unknown, onError: unknown) => {
      const invoke = { id: 'job', src, onDone: { actions: onDone }, onError: { actions: onError } };
      return { invoke: { src: createMachine({ invoke } as never) }, on: { go: 'sent' } };
    };

    it.each<unknown>([
      sendParent(go),
      sendParent(() => go),
      enqueueActions(({ enqueue }) => enqueue.sendParent(go)),
    ])('only if a child forgets its event (%#)', (report) => {
      for (const events of [[], [go]]) {
        const options = { canReach, events, children: true };
        expect(sendersOf(parent(report, []), options)).toEqual(['go']);
        expect(sendersOf(parent(report, report), options)).toEqual([]);
      }
    });

    it.each([false, true])('for an event that no child sends (children: %s)', (children) => {
      const options = { canReach, children };
      const ended = createMachine({ initial: 'end', states: { end: { type: 'final' } } });
      expect(sendersOf(parent([], []), options)).toEqual(['go']);
      expect(sendersOf({ invoke: { src: ended }, on: { go: 'sent' } }, options)).toEqual(['go']);
      expect(sendersOf(parent([], []), { ...options, events: () => [go] })).toEqual([]);
    });

    it('for the event of a child that does not run', () => {
      for (const report of [sendParent(go), sendParent(() => go)])
        expect(sendersOf(parent(report, []), { canReach, children: false })).toEqual(['go']);
    });

    it('for a raised event that a goal or a counterexample needs', () => {
      const open = (guard: () => boolean) => ({
        on: { go: 'sent', ask: { guard, actions: raise(go) } },
      });
      expect(
        sendersOf(
          open(() => true),
          { canReach },
        ),
      ).toEqual([]);
      expect(
        sendersOf(
          open(() => false),
          { canReach },
        ),
      ).toEqual(['go']);
      expect(
        sendersOf(
          open(() => false),
          { invariants },
        ),
      ).toEqual(['go']);
    });
  });

  it('shows a listed event without a transition to an `always` guard', () => {
    const machine = chart({ always: guarded(({ event }) => event.type === 'other').on.go });
    const options = { canReach };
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
    expect(checkChart(machine, { canReach }).message).toContain('system id job');
    expect(checkChart(machine, { canReach, children: true }).ok).toBe(true);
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
      ['reads the clock', guarded(() => new Intl.DateTimeFormat().format() === '')],
      ['reads the clock', { always: guarded(() => new Date().getDay() === 7).on.go }],
      [
        'reads a random number',
        guarded(({ context }) => context.roll < 0.001),
        () => ({ roll: Math.random() }),
      ],
      [
        'reads the clock',
        {
          on: {
            look: { actions: assign({ at: () => Date.now() }) },
            ...guarded(({ context }) => context.at - context.since > 60_000).on,
          },
        },
        () => ({ since: Date.now() }),
      ],
      [
        'reads the clock',
        {
          on: {
            edit: { actions: assign({ editedAt: () => Date.now() }) },
            save: { actions: assign({ savedAt: () => Date.now() }) },
            ...guarded(({ context }) => context.editedAt > context.savedAt).on,
          },
        },
        { editedAt: undefined, savedAt: undefined },
      ],
      ['different results', guarded(() => ++outside % 2 === 0)],
      ['needs a payload', guarded(({ event }) => 'force' in event)],
      ['needs a payload', acting(assign(({ event }) => ({ ...event })))],
      ['needs a payload', acting(assign(({ event }) => ({ event })))],
      ['different results', acting(assign({ side: () => (++outside % 2 ? 'heads' : 'tails') }))],
      ['in place', guarded(({ context }) => context.list.push(1) > 0), { list: [] }],
      [
        'snapshot of the actor job is read',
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
      const options = { invariants: { Any: () => true }, children, limit: 20 };
      const { isComplete, message } = checkChart(chart(open, context), options);
      expect(message).toContain(reason);
      expect(isComplete).toBe(false);
    });

    it.each<(context: any) => object>([
      ({ cart }) => ({ cart: { ...cart, [Date.now()]: 1 } }),
      ({ n, since }) => ({ n: Date.now() - since > 10 ? n + 1 : n }),
      ({ n }) => ({ n: Math.random() < 0.001 ? n + 1 : n }),
    ])('is impossible only if a condition depends on what grows by chance (%#)', (update) => {
      const machine = chart(staying(update), () => ({ n: 0, cart: {}, since: Date.now() }));
      const verdictWith = (max: number) => {
        const Small = ({ context: { n, cart } }: any) => n + Object.keys(cart).length < max;
        return checkChart(machine, { invariants: { Small }, children });
      };
      expect(verdictWith(20)).toMatchObject({ ok: false, isComplete: false });
      expect(verdictWith(Infinity).ok).toBe(true);
    });

    const rare = guarded(({ context, event }) => context.roll < 0.001 && event.type === 'a.b').on
      .go;
    it.each([{ on: { 'a.*': rare } }, { always: rare }])(
      'is impossible if chance decides on an event that no state names (%#)',
      (open) => {
        const machine = chart(open, () => ({ roll: Math.random() }));
        const options = { invariants, children, events: [{ type: 'a.b' }] };
        expect(checkChart(machine, options).message).toContain('reads a random number');
      },
    );

    it('is impossible if a count of late answers hides among timestamps', () => {
      const stamps = Object.fromEntries(['a', 'b', 'c', 'd', 'e', 'f'].map((name) => [name, 0]));
      const { on } = staying(({ n, since }) => ({ n: Date.now() - since > 10 ? n + 1 : n }));
      const touches = Object.keys(stamps).map((name) => [
        name,
        staying(({ since }) => ({ [name]: Date.now() - since })).on.stay,
      ]);
      const machine = chart({ on: { ...Object.fromEntries(touches), ...on } }, () => ({
        ...stamps,
        n: 0,
        since: Date.now(),
      }));
      const Few = ({ context }: any) => context.n < 10;
      expect(checkChart(machine, { invariants: { Few }, children }).ok).toBe(false);
    });

    it.each<[object, object?]>([
      [acting(({ context, self }: any) => console.log('send', self.id, context.count === 1))],
      [
        acting(assign({ error: () => new TypeError('no') })),
        { format: String, url: new URL('a:b'), bytes: Buffer.from('a') },
      ],
      [staying(() => ({ at: new Date(), text: String(new Date()), day: new Date().getDay() }))],
      [staying(({ at }) => ({ previous: at, at: Date.now(), id: Date.now().toString(36) }))],
      [
        staying(({ since }) => ({ ms: Date.now() - since, isLate: Date.now() - since > 10 })),
        () => ({ since: Date.now() }),
      ],
      [guarded(() => outside >= 0)],
      [acting([]), ({ input }: any) => ({ input })],
      [guarded(() => new Intl.DateTimeFormat().format(0) !== '')],
      [{ invoke: { src: fromCallback(() => {}) }, on: { 'key.*': 'sent' } }],
      [{ invoke: { src, onDone: 'sent', onError: { target: 'open', reenter: true } } }],
      [{ entry: sendTo(({ self }) => self, { type: 'go' }), on: { go: 'sent' } }],
    ])('is possible for an ordinary chart (%#)', (open, context) => {
      expect(checkChart(chart(open, context), { canReach, children }).ok).toBe(true);
    });

    const effect = vi.fn();
    const other = createActor(createMachine({ on: { go: { actions: effect } } })).start();
    const invoking = (logic: unknown) => ({
      invoke: { id: 'job', src: logic, onError: 'sent' },
      on: { go: 'sent' },
    });
    const now = () => ({ type: 'now', at: Date.now() });
    it.each<[string, object, object?]>([
      ['the action save did not run', acting('save')],
      ['an inline action of (machine).open did not run', acting(() => effect())],
      [
        'an enqueued action of (machine) did not run',
        acting(enqueueActions(({ enqueue }) => enqueue(() => effect()))),
      ],
      ['the actor job did not run', invoking(fromPromise(effect))],
      ['the actor job did not run', invoking(fromCallback(effect))],
      ['the actor job did not run', invoking(fromTransition(() => 0, 0))],
      ['a spawned actor did not run', acting(spawnChild(fromCallback(effect)))],
      ['an actor outside the chart did not run', acting(sendTo(other, { type: 'go' }))],
      ['the machine has a parent', acting(sendParent({ type: 'go' }))],
      ['no guard or condition depends on the clock', acting([log(now), emit(now), assign(now)])],
      [
        'no guard or condition depends on a random id',
        acting(assign({ id: () => crypto.randomUUID() })),
      ],
      ['an instance of Counter is opaque', acting([]), () => ({ counter: new Counter() })],
    ])('passes, although %s (%#)', (_, open, context) => {
      const machine = chart(open, context).provide({ actions: { save: effect } });
      const verdict = checkChart(machine, { canReach, children });
      expect(verdict).toMatchObject({ ok: true, doubts: [] });
      expect(effect).not.toHaveBeenCalled();
    });

    it.each<[string, object]>([
      ['no-implementation:book', acting({ type: 'book' })],
      ['no-implementation:job', invoking('missing')],
      ['needs-payload:*', { on: { '*': guarded(() => true).on.go } }],
    ])('is undecided by %s', (name, open) => {
      const verdict = checkChart(chart(open), { canReach, children });
      expect(verdict).toMatchObject({ ok: false, doubts: [{ name }] });
      expect(checkChart(chart(open), { canReach, children, waive: [name] }).ok).toBe(true);
    });

    it.each<[string, () => unknown]>([
      ['an instance of AbortController', () => new AbortController()],
      ['an instance of Blob', () => new Blob(['a'])],
      ['an instance of WeakSet', () => new WeakSet()],
      ['a function', () => () => 1],
      ['a symbol', () => Symbol('request')],
      ['a random id', () => randomUUID()],
      ['a random id', () => `request-${outside++}`],
    ])('passes a chart that keeps storing %s (%#)', (_, create) => {
      const machine = chart(staying(({ latest }) => ({ previous: latest, latest: create() })));
      expect(checkChart(machine, { canReach, children })).toMatchObject({
        ok: true,
        doubts: [],
      });
    });

    it('passes a chart that keeps storing ids from the global `crypto`', () => {
      const { on } = staying(() => ({ id: `request-${crypto.randomUUID()}` }));
      const answer = guarded(({ context, event }) => context.id === event.id).on;
      const events = ({ context }: any) => [{ type: 'stay' }, { type: 'go', id: context.id }];
      const machine = chart({ on: { ...on, ...answer } });
      expect(checkChart(machine, { canReach, children, events }).ok).toBe(true);
    });

    it('invents no dead end if an event must carry a random id', () => {
      const open = guarded(({ context, event }) => context.id === event.id);
      const events = ({ context }: any) => [{ type: 'go', id: context.id }];
      const machine = chart(open, () => ({ id: randomUUID() }));
      expect(checkChart(machine, { canReach, children, events })).toMatchObject({
        ok: !children,
        counterexample: undefined,
      });
    });

    it('ignores that a guard of an unreachable transition reads an actor', () => {
      const { go: peek } = guarded(({ context }) => context.job.getSnapshot().status === 'done').on;
      const entry = assign({ job: ({ spawn }) => spawn(fromCallback(effect)) });
      const machine = chart({ entry, on: { go: 'sent', peek } });
      const events = () => [{ type: 'go' }];
      const waive = ['unreached'];
      expect(checkChart(machine, { canReach, children, events, waive }).ok).toBe(true);
    });

    it('tells opaque values apart by what a guard makes of them', () => {
      const answering = (answer: boolean) => ({ actions: assign({ ask: () => () => answer }) });
      const { on } = guarded(({ context }) => context.ask?.() === true);
      const machine = chart({ on: { ...on, no: answering(false), yes: answering(true) } });
      expect(checkChart(machine, { invariants, children }).counterexample?.message).toBe(
        'Unsent does not hold after yes → go',
      );
    });

    it('tells opaque constants apart, even if only an assigner reads them', () => {
      const files = [new Blob(['a']), new Blob([])];
      const pick = { actions: assign({ file: ({ event }) => event['file'] }) };
      const { on } = acting(assign({ size: ({ context }) => context['file']?.size }));
      const { counterexample } = checkChart(chart({ on: { ...on, pick } }), {
        invariants: { Filled: ({ context }) => context['size'] !== 0 },
        events: files.map((file) => ({ type: 'pick', file })),
        children,
      });
      expect(counterexample?.snapshot.context['file']).toBe(files[1]);
    });

    it('tells the opaque values of a context function apart', () => {
      const context = () => ({ files: [new Blob(['a']), new Blob([])] });
      const pick = (n: number) => ({ actions: assign({ file: (it: any) => it.context.files[n] }) });
      const { on } = acting(assign({ size: (it) => it.context['file']?.size }));
      const open = { on: { ...on, first: pick(0), second: pick(1) } };
      const { counterexample } = checkChart(chart(open, context), {
        invariants: { Filled: (it) => it.context['size'] !== 0 },
        children,
      });
      expect(counterexample?.events).toEqual([{ type: 'second' }, { type: 'go' }]);
    });

    it('tells equal objects apart, which an assigner may compare by identity', () => {
      const rows = [{ text: '' }, { text: '' }];
      const select = { actions: assign({ selected: ({ event }) => event['row'] }) };
      const open = staying((it) => ({
        rows: it.rows.filter((row: object) => row !== it.selected),
      }));
      const verdict = checkChart(chart({ on: { stay: open.on.stay, select } }, { rows }), {
        canReach: { Empty: ({ context }) => context['rows'].length === 0 },
        events: rows.map((row) => ({ type: 'select', row })),
        children,
      });
      expect(verdict.ok).toBe(true);
    });

    it('counts states that differ only in opaque constants once for `limit`', () => {
      const add = {
        guard: ({ context }: any) => context.files.length < 3,
        actions: assign({ files: ({ context, event }) => [...context['files'], event['file']] }),
      };
      const verdict = checkChart(chart({ on: { add } }, { files: [] }), {
        invariants,
        events: ['a', 'b'].map((text) => ({ type: 'add', file: new Blob([text]) })),
        limit: 5,
        children,
      });
      expect(verdict).toMatchObject({ ok: true, states: 4 });
    });

    it.each([() => new Blob(['a']), () => () => {}])(
      'passes if `events` creates an opaque payload for each state (%#)',
      (create) => {
        const pick = { actions: assign({ file: ({ event }) => event['file'] }) };
        const events = () => [{ type: 'go' }, { type: 'pick', file: create() }];
        const machine = chart({ on: { go: 'sent', pick } });
        expect(checkChart(machine, { canReach, events, children }).ok).toBe(true);
      },
    );

    it('resolves a promise that has the id of an earlier callback', () => {
      const invoke = { id: 'job', onDone: '#(machine).sent' };
      const states = {
        listening: { invoke: { ...invoke, src: fromCallback(() => {}) }, on: { go: 'sending' } },
        sending: { invoke: { ...invoke, src } },
      };
      const machine = chart({ initial: 'listening', states });
      expect(checkChart(machine, { invariants, children }).counterexample?.message).toBe(
        'Unsent does not hold after go → xstate.done.actor.job',
      );
    });

    describe.each([
      ['spawnChild', spawnChild(src)],
      ['spawn', assign({ job: ({ spawn }) => spawn(src) })],
    ])('a promise of %s without an id', (_, start) => {
      const options = { invariants: { Alive }, children };

      it('is rejected, even behind another actor without an id', () => {
        const machine = chart(acting([start, spawnChild(fromCallback(effect))]));
        expect(checkChart(machine, { canReach, children }).ok).toBe(true);
        expect(checkChart(machine, options).counterexample?.message).toBe(
          'Alive does not hold after go → xstate.error.actor.(spawned 1)',
        );
      });

      it('may be spawned in a loop', () => {
        const machine = chart({ on: { go: { actions: start }, 'xstate.error.*': {} } });
        expect(checkChart(machine, options).ok).toBe(true);
      });

      it('settles once, with a listed result', () => {
        const actions = assign(({ context, event }) => ({ n: context.n + { ...event }.output }));
        const machine = chart(
          { entry: [start, start], on: { 'xstate.done.*': { actions } } },
          { n: 0 },
        );
        const events = [1, 2].map((n) => ({ type: `xstate.done.actor.(spawned ${n})`, output: 1 }));
        const staysBelow = (max: number) =>
          checkChart(machine, {
            ...options,
            events,
            invariants: { Few: ({ context }: any) => context.n < max },
          }).ok;
        expect([2, 3].map(staysBelow)).toEqual([false, true]);
        expect(checkChart(machine, { ...options, invariants }).message).toContain(
          'needs a payload',
        );
      });
    });

    it('gives a guard the generated id of a promise', () => {
      const { go } = guarded(({ context, event }) => event.actorId === context.job.id).on;
      const entry = [spawnChild(src), assign({ job: ({ spawn }) => spawn(src) })];
      const machine = chart({ entry, on: { 'xstate.done.*': go } });
      expect(checkChart(machine, { invariants, children }).counterexample?.message).toBe(
        'Unsent does not hold after xstate.done.actor.(spawned 2)',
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
      const options = { invariants, children };
      const stamp = () => ({ at: Date.now() });
      expect(checkChart(chart(acting(assign(stamp))), options).counterexample).toBeDefined();
      const { go } = guarded(({ context }) => Date.now() - context.at < 50).on;
      const verdict = checkChart(chart({ after: { 100: go } }, stamp), options);
      expect(verdict).toMatchObject({ ok: false, counterexample: undefined });
    });
  });
});
