import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  assign,
  cancel,
  createActor,
  createMachine,
  emit,
  raise,
  SimulatedClock,
  sendParent,
  sendTo,
  setup,
  spawnChild,
  stopChild,
} from 'xstate';
import { slow } from '../../../../testSupport/sampling.js';
import { stepSemanticsOf } from '../../log/stepSemanticsOf.js';
import type { PackedState } from '../../model/packing/packedState.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { HostedMachine } from './hostedMachine.js';

/** Uses a sample of every XState statechart feature. */
const machine = setup({
  types: { context: {} as { n: number; seen: Set<string> } },
  guards: {
    even: ({ context }) => context.n % 2 === 0,
    above: (_, { min }: { min: number }) => min > 1,
  },
  actions: {
    count: assign({ n: ({ context }) => context.n + 1 }),
    see: assign({ seen: ({ context, event }) => new Set([...context.seen, event.type]) }),
    tell: emit(({ context }) => ({ type: 'told', n: context.n })),
  },
}).createMachine({
  context: { n: 0, seen: new Set() },
  type: 'parallel',
  states: {
    left: {
      initial: 'a',
      states: {
        a: {
          initial: 'x',
          states: { x: { on: { go: 'y' } }, y: { on: { go: 'x' }, exit: 'count' } },
          on: { out: 'b' },
        },
        b: { entry: raise({ type: 'inner' }), on: { back: 'deep', again: 'shallow' } },
        deep: { type: 'history' },
        shallow: { type: 'history', history: 'deep', target: 'a' },
      },
      on: { inner: { actions: ['count', 'tell'] } },
    },
    right: {
      initial: 'odd',
      states: {
        odd: { always: { guard: 'even', target: 'even' } },
        even: { always: { guard: { type: 'even' }, target: 'even2', actions: 'see' } },
        even2: {
          on: { go: 'odd', '*': { guard: { type: 'above', params: { min: 2 } }, actions: 'see' } },
        },
      },
    },
  },
  on: { stay: {}, see: { actions: ['see', 'tell'] } },
});

const stepContext = { at: 0, seed: 0 };

describe('a hosted machine', () => {
  it('behaves like an XState actor, with only JSON as its state', slow, async () => {
    const types = fc.constantFrom('go', 'out', 'back', 'again', 'see', 'stay', 'unknown');
    await fc.assert(
      fc.property(fc.array(types, { maxLength: 30, size: 'max' }), (events) => {
        const actor = createActor(machine);
        const actorEmitted: unknown[] = [];
        actor.on('*' as never, (event) => actorEmitted.push(event));
        actor.start();
        const hosted = new HostedMachine({ name: 'm', machine, input: () => ({}), traps: true });
        let state = hosted.begin('k', stepContext).state;
        const emitted: unknown[] = [];
        for (const type of events) {
          actor.send({ type });
          const stored = JSON.parse(JSON.stringify(state)) as PackedState;
          const result = hosted.step(stored, { type }, stepContext);
          emitted.push(...(result?.emitted ?? []));
          state = result?.state ?? state;
          const { value, context, status } = actor.getSnapshot();
          expect(state.value).toEqual(value);
          expect(state.context).toEqual({ n: context.n, seen: { $set: [...context.seen] } });
          expect(state.status).toBe(status);
        }
        expect(emitted).toEqual(actorEmitted);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it('is unaffected by a step that threw, and returns undefined if nothing changes', () => {
    const throwing = setup({
      actions: {
        half: assign(() => {
          throw new Error('half');
        }),
        tell: emit({ type: 'told' }),
        whisper: emit({ type: 'told', to: () => {} }),
      },
    }).createMachine({
      on: {
        half: { actions: ['tell', 'half'] },
        whole: { actions: 'tell' },
        whisper: { actions: 'whisper' },
      },
    });
    const options = { name: 'm', machine: throwing, input: () => ({}), traps: true };
    const hosted = new HostedMachine(options);
    const { state } = hosted.begin('k', stepContext);
    expect(() => hosted.step(state, { type: 'half' }, stepContext)).toThrow('half');
    expect(() => hosted.step(state, { type: 'whisper' }, stepContext)).toThrow('emitted event.to');
    expect(hosted.step(state, { type: 'whole' }, stepContext)?.emitted).toEqual([{ type: 'told' }]);
    expect(hosted.step(state, { type: 'unknown' }, stepContext)).toBeUndefined();
  });

  it('at level 5, rejects a nondeterministic step every time while traps are enabled', () => {
    let times = 0;
    const counting = setup({ types: { context: {} as { n: number; seen: number[] } } });
    const machine = counting.createMachine({
      context: { n: 0, seen: [] },
      on: {
        count: { actions: assign({ n: () => ++times }) },
        tell: { actions: emit(() => ({ type: 'told', n: ++times })) },
        // Mutating in place is bad style, but deterministic.
        see: {
          actions: assign({
            seen: ({ context, event }) => {
              context.seen.push(event['n'] as number);
              return context.seen;
            },
          }),
        },
      },
    });
    const options = { name: 'm', machine, input: () => ({}) };
    const hosted = new HostedMachine({ ...options, traps: true });
    const { state } = hosted.begin('k', stepContext);
    const base = { key: '', state, timers: [], activities: [] };
    const step = (host: HostedMachine, event: { type: string }) =>
      stepSemanticsOf(5).runnerOf(host).deliver(base, { event }, stepContext);
    for (let attempt = 0; attempt < 2; attempt++) {
      const [count, emitCount] = ['count', 'tell'].map((type) => () => step(hosted, { type }));
      expect(count).toThrow('context.n differs when the same step is repeated');
      expect(emitCount).toThrow('the result differs');
    }
    const see = { type: 'see', n: 7 };
    expect(step(hosted, see).state.context).toEqual({ n: 0, seen: [7] });
    times = 0;
    const untrapped = new HostedMachine({ ...options, traps: false });
    expect(step(untrapped, { type: 'count' }).state.context).toMatchObject({
      n: 1,
    });
  });

  it('names the state that it cannot resolve', () => {
    const hosted = new HostedMachine({ name: 'm', machine, input: () => ({}), traps: true });
    const state: PackedState = { status: 'active', value: { left: 'gone' }, context: {} };
    expect(() => hosted.step(state, { type: 'go' }, stepContext)).toThrow('gone');
  });
});

describe('an instance behaves like an XState actor', () => {
  const machineOf = (config: object, actors = {}) =>
    createMachine(config as never, { actors } as never);
  const note = (read: string | ((args: any) => unknown)) =>
    assign((args: any) => ({
      log: [...(args.context.log ?? []), typeof read === 'string' ? read : read(args)],
    }));
  const state = (id: string, states: object = {}, fields: object = {}) => ({
    id,
    entry: note(`+${id}`),
    exit: note(`-${id}`),
    initial: Object.keys(states)[0],
    states,
    ...fields,
  });
  /** Returns a chart that starts in `a.x`, where `a` has this transition for `go`. */
  const from = (transition: unknown, b: object = state('b'), root: object = {}) => ({
    initial: 'a',
    states: { a: state('a', { x: state('x'), y: state('y') }, { on: { go: transition } }), b },
    ...root,
  });
  const [final, ring, go] = [{ type: 'final' }, { type: 'ring' }, { type: 'go' }];
  const hearing = { on: { ring: { actions: note('rung') } } };
  const output = ({ context, event }: any) => [context.log, event.output];
  const later = (id: string, delay = 5) => sendParent(ring, { id, delay });
  const bell = machineOf({ entry: later('t') });
  const failing = machineOf({ on: { go: { actions: note(() => JSON.parse('{')) } } });
  const parentOf = (child: object, actions: unknown, invoke: object = {}) => ({
    invoke: { id: 'c', src: machineOf(child), ...invoke },
    on: { ...hearing.on, go: { actions } },
  });
  const regions = {
    type: 'parallel',
    states: {
      p: state('p', { p1: {}, p2: state('p2') }),
      q: state('q', { q1: {}, q2: state('q2') }),
    },
  };
  const summaryOf = (it: any) => [
    it.status,
    it.value,
    it.context.log,
    it.output,
    Object.keys(it.children),
  ];
  const [noteIds, noteSelf] = [
    note(({ system }) => Object.keys(system.getAll())),
    note(({ self }) => self.id),
  ];
  const ringWithChild = ({ self }: any) => ({ ...ring, ref: self.getSnapshot().children.c });

  it.each(
    Object.entries<object>({
      'a sibling': from('b'),
      'a substate': from('.y'),
      'a reentered state': from({ target: '.x', reenter: true }),
      'a compound target': from('b', state('b', { z: state('z') })),
      'two targets': from({ target: ['#p2', '#q2'] }, regions),
      'one region': from('#p2', regions),
      'an eventless transition': from('b', { always: '#y' }),
      'one that an action enables': from({ actions: note('go') }, final, {
        always: { guard: ({ context }: any) => context.log.includes('go'), target: '.b' },
      }),
      'a wildcard after a guard': from({ guard: () => false }, {}, { on: { '*': '.b' } }),
      'a history': {
        initial: 'a',
        states: {
          a: state('a', {
            x: { on: { go: 'y' } },
            y: { on: { go: '#b' } },
            h: { type: 'history' },
          }),
          b: { id: 'b', after: { 5: 'a.h' } },
        },
      },
      'an end': from('b', final, { output, invoke: { src: bell } }),
      'an end with an output': from('b', { ...final, output: 7 }, { output }),
      'an end with an exit': from('b', state('b', {}, final), { exit: note('-'), output }),
      'an inner end': from('b.z', state('b', { w: {}, z: final }, { onDone: 'a' })),
      'a raised event': from({ actions: raise(ring) }, {}, hearing),
      'a cancelled timer': {
        ...from('b', { entry: cancel('t') }, hearing),
        entry: raise(ring, { id: 't', delay: 5 }),
      },
      'a state that stops its child': from(
        'b',
        { invoke: { src: bell }, on: { go: '#x' } },
        { ...hearing, invoke: { src: bell } },
      ),
      'a systemId': from('b', {
        invoke: { src: bell, systemId: 's' },
        on: { go: { actions: noteIds } },
      }),
      'a released systemId': parentOf({}, [noteIds, stopChild('c')], { systemId: 's' }),
      'the timers of a stopped child': {
        ...parentOf({ entry: [later('t'), later('t', 6), later('u', 7)] }, stopChild('c')),
        entry: raise(ring, { id: 't', delay: 8 }),
      },
      'a synced child': parentOf(from('b'), sendTo('c', go), {
        onSnapshot: { actions: note(({ event }) => event.snapshot.value) },
      }),
      'a child that alone handles its event': parentOf({}, sendTo('c', go)),
      'a failed child': {
        context: ({ spawn }: any) => ({ ref: spawn('failing', { id: 'c' }) }),
        entry: sendTo('c', go),
        on: { '*': { actions: note(({ context }) => context.ref.getSnapshot().error.name) } },
      },
      'a replaced child': {
        ...hearing,
        entry: [1, 2].map(() =>
          spawnChild(machineOf({ after: { 5: { actions: sendParent(ring) } } }), { id: 'c' }),
        ),
      },
      'an ended child that only a timer refers to': {
        invoke: {
          id: 'c',
          src: machineOf(from('b', final, { output: 7 })),
          onDone: { actions: [raise(ringWithChild, { delay: 5 }), stopChild('c')] },
        },
        entry: sendTo('c', go),
        on: {
          go: { actions: note('go') },
          ring: { actions: note(({ event }) => event.ref.getSnapshot().output) },
        },
      },
      'its own id': { entry: noteSelf, on: { go: { actions: noteSelf } } },
    }),
  )('with %s', (_, config) => {
    const [clock, chart] = [new SimulatedClock(), machineOf(config, { failing })];
    const plain = createActor(chart, { clock, id: 'k' }).start();
    const instance = new DraftedInstance(versionCodeOf(chart));
    for (let n = 0; n < 2 && plain.getSnapshot().status === 'active'; n++) {
      const isHandled = plain.getSnapshot().can(go);
      plain.send(go);
      expect(instance.send(go).handled).toBe(isHandled);
      expect(summaryOf(instance.snapshot)).toEqual(summaryOf(plain.getSnapshot()));
    }
    clock.increment(10);
    while (instance.nextTimer?.event !== undefined) instance.fireNextTimer();
    expect(summaryOf(instance.snapshot)).toEqual(summaryOf(plain.getSnapshot()));
    if (plain.getSnapshot().status === 'active') return;
    expect((instance.draft.state.actors ?? []).filter(({ hasEnded }) => !hasEnded)).toEqual([]);
    expect(() => instance.send(go)).toThrow('m/k');
  });
});
