import { describe, expect, it, onTestFinished, vi } from 'vitest';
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
  StateMachine,
  sendTo,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import * as internals from './xstateInternals.js';
import { changedXstateInternal, keepsBehaviour } from './xstateSelfTest.js';

const work = fromPromise(async () => 1);

/** Steps a machine without an actor, and returns its snapshots and executed actions. */
function stepOnce(machine: AnyStateMachine, type = 'go') {
  const performed: internals.ExecutedAction[] = [];
  const scope = internals.inertScope(machine, undefined, (action) => performed.push(action));
  const before = machine.getInitialSnapshot(scope);
  const after = machine.transition(before, { type }, scope);
  return { before, after, performed, scope };
}

describe('XState internals: machines and snapshots', () => {
  it('`transition` needs only `actionExecutor`, `self` and `system` from its scope', () => {
    const go = { target: 'b', actions: ['pay', raise({ type: 'on' }, { delay: 5, id: 'later' })] };
    const machine = createMachine({ initial: 'a', states: { a: { on: { go } }, b: {} } });
    const { after, performed } = stepOnce(machine);
    expect(after.value).toBe('b');
    expect(performed.map(({ type }) => type)).toEqual(['pay', 'xstate.raise']);
    expect(performed[1]?.params).toMatchObject({ event: { type: 'on' }, delay: 5, id: 'later' });
  });

  it('`@xstate.microstep` lists all transitions in `_transitions`, eventless ones too', () => {
    const b = { always: 'c' };
    const machine = createMachine({
      initial: 'a',
      states: { a: { on: { go: 'b' } }, b, c: {} },
    });
    const { scope, before } = stepOnce(machine);
    const taken: unknown[] = [];
    internals.onTransitionsTaken(scope, (transitions) =>
      taken.push(...transitions.map((transition) => transition.eventType)),
    );
    machine.transition(before, { type: 'go' }, scope);
    expect(taken).toEqual(['go', '']);
  });

  it('`_nodes` lists the active states with their `after` and `invoke`', () => {
    const a = { after: { 5: 'b' }, invoke: { id: 'job', src: work } };
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } });
    const [, node] = internals.activeNodes(createActor(machine).getSnapshot());
    expect(node).toMatchObject({
      after: [{ eventType: 'xstate.after.5.m.a', delay: 5 }],
      invoke: [{ id: 'job' }],
    });
  });

  it('`_nodes` yields the innermost state, unless the machine is parallel', () => {
    const states = { a: { initial: 'x', states: { x: {} } }, b: {} };
    const nested = createMachine({ id: 'm', initial: 'a', states });
    expect(internals.innermostNode(stepOnce(nested).before)?.id).toBe('m.a.x');
    const parallel = createMachine({ type: 'parallel', states });
    expect(internals.innermostNode(stepOnce(parallel).before)).toBeUndefined();
  });

  it('a snapshot is a plain object that can be copied with another context', () => {
    const machine = createMachine({
      context: { n: 1 },
      on: { go: { actions: assign({ n: ({ context }) => context.n + 1 }) } },
    });
    const { before, scope } = stepOnce(machine);
    const other = internals.withContext(before, { n: 5 });
    expect(Object.entries(other)).toEqual(Object.entries({ ...before, context: { n: 5 } }));
    expect(other.can({ type: 'go' })).toBe(true);
    expect(machine.transition(other, { type: 'go' }, scope).context).toEqual({ n: 6 });
  });

  it('`historyValue` holds the states that a history state restores', () => {
    const a = {
      initial: 'x',
      states: { x: {}, back: { type: 'history' } },
      on: { go: 'b' },
    } as const;
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } });
    expect(internals.historyStateIds(stepOnce(machine).after)).toEqual({ 'm.a.back': ['m.a.x'] });
  });

  it('`transitions` maps event types to transitions, with their `delay`', () => {
    const machine = createMachine({ id: 'm', after: { 5: { actions: 'pay' } } });
    expect(internals.transitionsByEvent(machine.root).get('xstate.after.5.m')).toMatchObject([
      { eventType: 'xstate.after.5.m', actions: ['pay'], delay: 5, reenter: false },
    ]);
  });

  it('a machine can be rebuilt from its `config` and `implementations`', () => {
    const implementations = {
      actions: { pay() {} },
      guards: { isUp: () => true },
      delays: { soon: 5 },
    };
    const first = createMachine({ context: { n: 1 } }, {
      ...implementations,
      actors: { work },
    } as never);
    const machine = internals.withConfigChanges(first, { context: { n: 2 } });
    expect(internals.implementationsOf(machine)).toMatchObject({
      ...implementations,
      actors: { work },
    });
    expect(createActor(machine).getSnapshot().context).toEqual({ n: 2 });
    expect(internals.implementationsOf(createMachine({}))).toMatchObject({
      actions: {},
      guards: {},
    });
  });
});

describe('XState internals: built-in actions, guards and events', () => {
  const { builtInActionTypes } = internals;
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
  ] as const)(
    'the action `%s` exposes its type, its arguments and `resolve`',
    (name, action, parts) => {
      expect({ ...(action as object) }).toMatchObject({ type: builtInActionTypes[name], ...parts });
      expect(internals.isBuiltInAction(action)).toBe(true);
      expect(internals.isBuiltInAction(() => {})).toBe(false);
    },
  );

  it('actions are executed with `sendId`, `event`, `src`, `id` and `input`', () => {
    const spawn = spawnChild('work', { id: 'job', input: 3 } as never);
    const go = { actions: [cancel('later'), emit(event), spawn] as never };
    const machine = createMachine({ on: { go } }, { actors: { work } });
    expect(stepOnce(machine).performed).toMatchObject([
      { type: builtInActionTypes.cancel, params: { sendId: 'later' } },
      { type: builtInActionTypes.emit, params: { event } },
      { type: builtInActionTypes.spawnChild, params: { src: 'work', id: 'job', input: 3 } },
    ]);
  });

  it('`and`, `or`, `not` and `stateIn` expose `name`, `guards` and `stateValue`', () => {
    const parts = (guard: unknown) => {
      const { name, guards, stateValue } = guard as internals.BuiltInFunction;
      return [name, guards ?? stateValue];
    };
    expect(parts(and(['a', 'b']))).toEqual(['and', ['a', 'b']]);
    expect(parts(or(['a', 'b']))).toEqual(['or', ['a', 'b']]);
    expect(parts(not('a'))).toEqual(['not', ['a']]);
    expect(parts(stateIn('#m.a'))[1]).toBe('#m.a');
  });

  it('generated event types can be parsed', () => {
    const invoke = { id: 'job', src: work, onDone: 'b', onError: 'b', onSnapshot: 'b' };
    const a = { initial: 'x', states: { x: {} }, invoke, onDone: 'b', after: { state: 'b' } };
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } } as never);
    const types = [...internals.transitionsByEvent(machine.root.states['a']!).keys()];
    expect(types.map(internals.parseBuiltInEvent)).toEqual([
      { kind: 'done', about: 'm.a', isOfActor: false },
      { kind: 'done', about: 'job', isOfActor: true },
      { kind: 'error', about: 'job', isOfActor: true },
      { kind: 'snapshot', about: 'job', isOfActor: true },
      { kind: 'after', about: 'state.m.a', isOfActor: false },
    ]);
    expect(internals.parseBuiltInEvent('done')).toBeUndefined();
  });

  it('unnamed invocations get `xstate.invoke.…` as source and their index as id', () => {
    const { root } = createMachine({ id: 'm', invoke: [{ src: 'work' }, { src: work }] } as never);
    expect(root.invoke.map(({ src }) => internals.isInline(src))).toEqual([false, true]);
    expect(root.invoke.map(({ id }) => id)).toEqual(
      [0, 1].map((n) => internals.defaultInvokeId('m', n)),
    );
    expect(internals.invokedSources(root)).toEqual(['work', work]);
  });

  it('promise logic finishes on `xstate.promise.resolve`', () => {
    expect(internals.isPromiseLogic(work)).toBe(true);
    expect(internals.isPromiseLogic(fromCallback(() => {}))).toBe(false);
    expect(internals.isPromiseLogic(createMachine({}))).toBe(false);
  });

  it('`observers` lists an actor’s subscribers', () => {
    const actor = createActor(createMachine({}));
    actor.subscribe({ next() {} });
    actor.subscribe({ error() {} });
    const takesErrors = [...internals.observersOf(actor)].map(({ error }) => error !== undefined);
    expect(takesErrors).toEqual([false, true]);
  });
});

it('tells the guard operators, and the arguments of built-ins, without their names', () => {
  expect([and([]), or([]), not('a')].map(internals.guardOperator)).toEqual(['and', 'or', 'not']);
  expect([cancel('t'), not('a'), () => {}].map(internals.builtInArguments)).toEqual([
    ['t'],
    [['a']],
    undefined,
  ]);
  expect([{}, createMachine({}), { root: {} }].map(internals.majorVersionOf)).toEqual([4, 5, 6]);
});

it('the self-test accepts this XState, and rejects a fast path that behaves differently', () => {
  expect(changedXstateInternal()).toBeUndefined();
  const edits = [
    {},
    { output: 1 },
    { context: { n: 0 } },
    { states: { b: {} }, initial: undefined },
  ];
  expect(
    edits.map((edit) => keepsBehaviour((machine) => internals.withConfigChanges(machine, edit))),
  ).toEqual([true, false, false, false]);
});

it('a hosted actor has its options', () => {
  const system = new internals.HostedSystem({
    nextSessionId: () => 'x',
    onCreated() {},
    onMicrostep() {},
  } as never);
  const machine = createMachine({ context: ({ input }) => ({ input }) });
  const parent = system.createRoot(machine, 'root', 7);
  const child = system.createActor(machine, { id: 'c', src: 'job', parent, syncSnapshot: true });
  const { parentOf, isSynced } = internals.hostedActor;
  expect([parent.getSnapshot().context, parentOf(parent), isSynced(parent)]).toEqual([
    { input: 7 },
    undefined,
    false,
  ]);
  expect([child.src, parentOf(child) === parent, isSynced(child)]).toEqual(['job', true, true]);
});

it('an inert scope can register a systemId twice, and reports who finds it', () => {
  const machine = createMachine({ on: { go: { actions: spawnChild(work, { systemId: 's' }) } } });
  const [{ before, scope }, onFound] = [stepOnce(machine), vi.fn()];
  internals.allowRepeatedSystemIds(scope, onFound);
  machine.transition(before, { type: 'go' }, scope);
  expect(scope.system.get('other')).toBeUndefined();
  expect(onFound.mock.calls).toEqual([['s', scope.system.get('s')]]);
});

it('an idle parent is told from other actors', () => {
  const actor = createActor(createMachine({}));
  expect([internals.giveIdleParent(actor), actor].map(internals.isIdleParent)).toEqual([
    true,
    false,
  ]);
});

it('inspection events report each taken transition once', () => {
  const taken: unknown[] = [];
  const actor = createActor(createMachine({ on: { go: { actions: 'pay' } } }), {
    inspect: (event) => taken.push(...internals.transitionsTakenIn(event).map((t) => t.eventType)),
  });
  actor.start().send({ type: 'go' });
  expect(taken).toEqual(['go']);
});

it('the initial state of a compound state can be removed', () => {
  const { root } = createMachine({ initial: 'a', states: { a: {} } });
  internals.removeInitialState(root);
  expect(root.initial.target).toHaveLength(0);
});

it('an assignment that runs outside a microstep keeps the child that it spawns', () => {
  const { before, scope } = stepOnce(createMachine({}));
  const implementation = assign(({ spawn }) => ({ child: spawn(work, { id: 'c' }) }));
  const action = { implementation, params: undefined };
  const { children } = internals.runBuiltInAction(action, before, { type: 'go' }, scope);
  expect(Object.keys(children)).toEqual(['c']);
});

it('a new hosted actor has no snapshot yet', () => {
  const snapshots: unknown[] = [];
  const onCreated = (actor: object) => snapshots.push(Reflect.get(actor, '_snapshot'));
  const host = { nextSessionId: () => 'x', onCreated };
  new internals.HostedSystem(host as never).createRoot(work, 'root', 7);
  expect(snapshots).toEqual([undefined]);
});

it('the self-test rejects a fast path that differs only in its snapshots', () => {
  const tagged = (machine: AnyStateMachine) => internals.withConfigChanges(machine, { tags: 'x' });
  expect(keepsBehaviour(tagged)).toBe(false);
});

it('the self-test names a broken internal, and throws nothing globally', () => {
  const transition = vi.spyOn(StateMachine.prototype, 'transition');
  onTestFinished(() => transition.mockRestore());
  const setTimer = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => setTimer.mockRestore());
  transition.mockImplementation((snapshot) => snapshot);
  expect(changedXstateInternal()).toBe('active states');
  transition.mockImplementationOnce(() => {
    throw new Error('renamed');
  });
  expect([changedXstateInternal(), setTimer.mock.calls]).toEqual(['Error: renamed', []]);
});
