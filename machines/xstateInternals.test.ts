import { describe, expect, it } from 'vitest';
import {
  type AnyStateMachine,
  and,
  assign,
  cancel,
  createActor,
  createMachine,
  emit,
  enqueueActions,
  fromCallback,
  fromPromise,
  log,
  not,
  or,
  raise,
  sendTo,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import * as inside from './xstateInternals.js';

const work = fromPromise(async () => 1);

/** Steps a machine without an actor, and answers what it wanted to be done. */
function stepped(machine: AnyStateMachine, type = 'go') {
  const performed: inside.Performed[] = [];
  const scope = inside.inertScope(machine, undefined, (action) => performed.push(action));
  const before = machine.getInitialSnapshot(scope);
  const after = machine.transition(before, { type }, scope);
  return { before, after, performed, scope };
}

describe('of the inside of XState we know', () => {
  it('what `transition` reads of a scope: `actionExecutor`, `self`, `system`', () => {
    const go = { target: 'b', actions: ['pay', raise({ type: 'on' }, { delay: 5, id: 'later' })] };
    const machine = createMachine({ initial: 'a', states: { a: { on: { go } }, b: {} } });
    const { after, performed } = stepped(machine);
    expect(after.value).toBe('b');
    expect(performed.map(({ type }) => type)).toEqual(['pay', 'xstate.raise']);
    expect(performed[1]?.params).toMatchObject({ event: { type: 'on' }, delay: 5, id: 'later' });
  });

  it('`_transitions` of `@xstate.microstep`: the lines of a step, also those without event', () => {
    const b = { always: 'c' };
    const machine = createMachine({
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b, c: {} },
    });
    const { scope, before } = stepped(machine);
    const taken: unknown[] = [];
    inside.onLinesTaken(scope, (lines) => taken.push(...lines.map((line) => line.eventType)));
    machine.transition(before, { type: 'go' }, scope);
    expect(taken).toEqual(['go', '']);
  });

  it('`_nodes` of a snapshot: the active states, with `after` and `invoke`', () => {
    const a = { after: { 5: 'b' }, invoke: { id: 'job', src: work } };
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } });
    const [, node] = inside.activeNodes(createActor(machine).getSnapshot());
    expect(node).toMatchObject({
      after: [{ eventType: 'xstate.after.5.m.a', delay: 5 }],
      invoke: [{ id: 'job' }],
    });
  });

  it('`_nodes` of a snapshot: the innermost state, unless there are several', () => {
    const states = { a: { initial: 'x', states: { x: {} } }, b: {} };
    const nested = createMachine({ id: 'm', initial: 'a', states });
    expect(inside.innermostNode(stepped(nested).before)?.id).toBe('m.a.x');
    const parallel = createMachine({ type: 'parallel', states });
    expect(inside.innermostNode(stepped(parallel).before)).toBeUndefined();
  });

  it('that a snapshot is a plain object, and goes on from what it holds', () => {
    const machine = createMachine({
      context: { n: 1 },
      on: { go: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
    });
    const { before, scope } = stepped(machine);
    const other = inside.withContext(before, { n: 5 });
    expect(Object.entries(other)).toEqual(Object.entries({ ...before, context: { n: 5 } }));
    expect(other.can({ type: 'go' })).toBe(true);
    expect(machine.transition(other, { type: 'go' }, scope).context).toEqual({ n: 6 });
  });

  it('`historyValue` of a snapshot: the states to go back to', () => {
    const a = {
      initial: 'x',
      states: { x: {}, back: { type: 'history' } },
      on: { go: 'b' },
    } as const;
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } });
    expect(inside.remembered(stepped(machine).after)).toEqual({ 'm.a.back': ['m.a.x'] });
  });

  it('`transitions` of a state: its lines by event, with `delay` where they have one', () => {
    const machine = createMachine({ id: 'm', after: { 5: { actions: 'pay' } } });
    expect(inside.linesByEvent(machine.root).get('xstate.after.5.m')).toMatchObject([
      { eventType: 'xstate.after.5.m', actions: ['pay'], delay: 5, reenter: false },
    ]);
  });

  it('`implementations` and `config` of a machine, from which the same is made again', () => {
    const given = { actions: { pay() {} }, guards: { isUp: () => true }, delays: { soon: 5 } };
    const first = createMachine({ context: { n: 1 } }, { ...given, actors: { work } } as never);
    const machine = inside.reconfigured(first, { context: { n: 2 } });
    expect(inside.implementationsOf(machine)).toMatchObject({ ...given, actors: { work } });
    expect(createActor(machine).getSnapshot().context).toEqual({ n: 2 });
    expect(inside.implementationsOf(createMachine({}))).toMatchObject({ actions: {}, guards: {} });
  });
});

describe('of what XState makes itself we know', () => {
  const { ownActions } = inside;
  const event = { type: 'on' };

  it.each([
    ['assign', assign({ n: 1 }), { assignment: { n: 1 } }],
    ['cancel', cancel('later'), { sendId: 'later' }],
    ['emit', emit(event), { event }],
    ['enqueueActions', enqueueActions(() => {}), {}],
    ['log', log('said', 'label'), { value: 'said', label: 'label' }],
    ['raise', raise(event, { delay: 5, id: 'later' }), { event, delay: 5, id: 'later' }],
    ['sendTo', sendTo('other', event), { event, to: 'other' }],
    ['spawnChild', spawnChild('work', { id: 'job' }), { src: 'work', id: 'job' }],
    ['stopChild', stopChild('job'), { actorRef: 'job' }],
  ] as const)('the action `%s`: its type, its parts, and `resolve`', (name, action, parts) => {
    expect({ ...(action as object) }).toMatchObject({ type: ownActions[name], ...parts });
    expect(inside.isOwnAction(action)).toBe(true);
    expect(inside.isOwnAction(() => {})).toBe(false);
  });

  it('with what actions are performed: `sendId`, `event`, and `src`, `id`, `input`', () => {
    const spawn = spawnChild('work', { id: 'job', input: 3 } as never);
    const go = { actions: [cancel('later'), emit(event), spawn] as never };
    const machine = createMachine({ on: { go } }, { actors: { work } });
    expect(stepped(machine).performed).toMatchObject([
      { type: ownActions.cancel, params: { sendId: 'later' } },
      { type: ownActions.emit, params: { event } },
      { type: ownActions.spawnChild, params: { src: 'work', id: 'job', input: 3 } },
    ]);
  });

  it('the guards `and`, `or`, `not`, `stateIn`: their `name`, `guards` and `stateValue`', () => {
    const parts = (guard: unknown) => {
      const { name, guards, stateValue } = guard as inside.Made;
      return [name, guards ?? stateValue];
    };
    expect(parts(and(['a', 'b']))).toEqual(['and', ['a', 'b']]);
    expect(parts(or(['a', 'b']))).toEqual(['or', ['a', 'b']]);
    expect(parts(not('a'))).toEqual(['not', ['a']]);
    expect(parts(stateIn('#m.a'))[1]).toBe('#m.a');
  });

  it('the types of its events', () => {
    const invoke = { id: 'job', src: work, onDone: 'b', onError: 'b', onSnapshot: 'b' };
    const a = { initial: 'x', states: { x: {} }, invoke, onDone: 'b', after: { state: 'b' } };
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } } as never);
    const types = [...inside.linesByEvent(machine.root.states['a']!).keys()];
    expect(types.map(inside.ownEvent)).toEqual([
      { kind: 'done', about: 'm.a', isOfActor: false },
      { kind: 'done', about: 'job', isOfActor: true },
      { kind: 'error', about: 'job', isOfActor: true },
      { kind: 'snapshot', about: 'job', isOfActor: true },
      { kind: 'after', about: 'state.m.a', isOfActor: false },
    ]);
    expect(inside.ownEvent('done')).toBeUndefined();
  });

  it('the names of what is invoked without any: `xstate.invoke.…`, and the place as id', () => {
    const { root } = createMachine({ id: 'm', invoke: [{ src: 'work' }, { src: work }] } as never);
    expect(root.invoke.map(({ src }) => inside.isInline(src))).toEqual([false, true]);
    expect(root.invoke.map(({ id }) => id)).toEqual([0, 1].map((n) => inside.idByPlace('m', n)));
    expect(inside.invokedBy(root)).toEqual(['work', work]);
  });

  it('`xstate.promise.resolve`: the event by which a promise is done', () => {
    expect(inside.isPromiseLogic(work)).toBe(true);
    expect(inside.isPromiseLogic(fromCallback(() => {}))).toBe(false);
    expect(inside.isPromiseLogic(createMachine({}))).toBe(false);
  });

  it('`observers` of an actor: those who subscribed', () => {
    const actor = createActor(createMachine({}));
    actor.subscribe({ next() {} });
    actor.subscribe({ error() {} });
    const takesErrors = [...inside.observersOf(actor)].map(({ error }) => error !== undefined);
    expect(takesErrors).toEqual([false, true]);
  });
});
