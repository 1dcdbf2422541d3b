import { describe, expect, it } from 'vitest';
import {
  type AnyStateMachine,
  and,
  assign,
  cancel,
  createMachine,
  emit,
  enqueueActions,
  log,
  not,
  raise,
  sendTo,
  spawnChild,
  stateIn,
  stopChild,
} from 'xstate';
import { clientMachine } from '../machines/client/client.js';
import { roleMachine, server } from '../machines/server.js';
import { progressMachine } from '../machines/state/progress.js';
import { installationMachine } from '../machines/state/snapshotInstallation.js';
import { TransitionCounter } from '../properties/laws/transitionCounter.js';
import { type ChartState, chartOf, statesOf } from './chart.js';

/** The parts of a state's config that the tests read. */
interface Config {
  readonly entry?: unknown;
  readonly exit?: unknown;
  readonly initial?: string;
  readonly type?: string;
  readonly on?: Record<string, unknown>;
  readonly always?: unknown;
  readonly states?: Record<string, Config>;
}

interface TransitionConfig {
  readonly guard?: string;
  readonly target?: string;
  readonly actions?: string | readonly string[];
}

const machines: readonly AnyStateMachine[] = [
  server,
  roleMachine('follower'),
  roleMachine('preCandidate'),
  roleMachine('candidate'),
  roleMachine('leader'),
  progressMachine,
  installationMachine,
  clientMachine,
];

describe('the chart of a machine', () => {
  it.each(machines)('has every transition of the source, in order ($config.initial)', (machine) => {
    expect(asSource(chartOf(machine))).toEqual(
      fromSource(machine.root.key, machine.config as Config),
    );
  });

  it('has every named guard and action of the server, except `perform`', () => {
    const lines = statesOf(chartOf(server)).flatMap((state) => [
      ...state.entry,
      ...state.exit,
      ...state.transitions.flatMap(({ rules }) => rules),
    ]);
    const guards = statesOf(chartOf(server)).flatMap((state) =>
      state.transitions.flatMap(({ guard }) => guard ?? []),
    );
    const { actions, guards: named } = server.implementations;
    expect([...new Set([...lines, 'perform'])].sort()).toEqual(Object.keys(actions).sort());
    expect([...new Set(guards)].sort()).toEqual(Object.keys(named).sort());
  });

  it('hides XState internals', () => {
    for (const machine of machines) {
      expect(JSON.stringify(chartOf(machine))).not.toMatch(/xstate\.|perform/);
    }
  });
});

describe('a transition of a chart', () => {
  const transitionOf = (config: object, event: string) => {
    const states = { a: config, b: {} };
    const machine = createMachine({ id: 'm', initial: 'a', states } as never);
    const lines = chartOf(machine).states[0]!.transitions.filter((line) => line.event === event);
    expect(lines).toHaveLength(1);
    return lines[0]!;
  };

  it('is internal without a target, or with its own state as target', () => {
    expect(transitionOf({ on: { go: { actions: 'act' } } }, 'go').isInternal).toBe(true);
    expect(transitionOf({ on: { go: { target: 'a', actions: 'act' } } }, 'go').isInternal).toBe(
      true,
    );
  });

  it('is not internal if its state or its children are re-entered', () => {
    expect(transitionOf({ on: { go: { target: 'a', reenter: true } } }, 'go').isInternal).toBe(
      false,
    );
    const compound = { initial: 'c', states: { c: {} }, on: { go: { target: 'a' } } };
    expect(transitionOf(compound, 'go').isInternal).toBe(false);
  });

  it('names a delay as its source does', () => {
    expect(transitionOf({ after: { 100: 'b' } }, 'after 100 ms').targets).toEqual(['m.b']);
    expect(transitionOf({ after: { 'my.delay': 'b' } }, 'after my.delay').targets).toEqual(['m.b']);
  });

  it('names done and error events', () => {
    expect(transitionOf({ initial: 'c', states: { c: {} }, onDone: 'b' }, 'done').targets).toEqual([
      'm.b',
    ]);
    const invoke = { id: 'fetcher', src: 'fetch', onError: 'b' };
    expect(transitionOf({ invoke }, 'error fetcher').targets).toEqual(['m.b']);
  });

  it('spells out combined guards', () => {
    const guard = and(['isUp', not(and(['isLate', 'isOld'])), stateIn('a')]);
    expect(transitionOf({ on: { go: { guard } } }, 'go').guard).toBe(
      'isUp and not (isLate and isOld) and in a',
    );
  });

  it('shows the source of an inline guard, and an anonymous action as (unnamed)', () => {
    const line = transitionOf({ on: { go: { guard: () => true, actions: [() => {}] } } }, 'go');
    expect([line.guard, line.rules]).toEqual(['true', ['(unnamed)']]);
  });

  it('spells out the built-in actions', () => {
    const actions = [
      assign({ a: 1 }),
      raise({ type: 'next', by: 2 } as { type: string }),
      raise({ type: 'late' }, { delay: 5, id: 'clock' }),
      raise(() => ({ type: 'x' })),
      sendTo('other', { type: 'hi' }, { delay: 'aWhile' as never }),
      emit({ type: 'told' }),
      log('a'),
      cancel('clock'),
      spawnChild('worker', { id: 'w' }),
      stopChild('w'),
      enqueueActions(() => {}),
    ];
    expect(transitionOf({ on: { go: { actions } } }, 'go').rules).toEqual([
      'assign(a)',
      'raise next {by: 2}',
      'raise late after 5 ms as clock',
      'raise x',
      'send hi to other after aWhile',
      'emit told',
      'log "a"',
      'cancel clock',
      'spawn worker as w',
      'stop w',
      'enqueueActions',
    ]);
  });

  it('shows the names of functions, and the parameters of actions and guards', () => {
    const actions = [function sound() {}, { type: 'ring', params: { times: 2 } }];
    const guard = { type: 'isAbove', params: () => 3 };
    const line = transitionOf({ on: { go: { guard, actions } } }, 'go');
    expect(line.rules).toEqual(['sound', 'ring(times: 2)']);
    expect(line.guard).toBe('isAbove(…)');
  });

  it('is forbidden if it has no target and no actions', () => {
    expect(transitionOf({ on: { go: {} } }, 'go').isForbidden).toBe(true);
    expect(transitionOf({ on: { go: undefined } }, 'go').isForbidden).toBe(true);
    expect(transitionOf({ on: { go: { actions: 'act' } } }, 'go').isForbidden).toBe(false);
  });

  it('records when a compound state is re-entered', () => {
    const compound = { initial: 'c', states: { c: {} } };
    const go = { target: '.c', reenter: true };
    expect(transitionOf({ ...compound, on: { go } }, 'go').reenters).toBe(true);
    expect(transitionOf({ ...compound, on: { go: '.c' } }, 'go').reenters).toBe(false);
  });

  it('has the name that the simulator uses for coverage', () => {
    for (const machine of machines) {
      const counter = new TransitionCounter();
      counter.register(machine);
      const lines = statesOf(chartOf(machine)).flatMap(({ transitions }) => transitions);
      expect(new Set(lines.map(({ line }) => line))).toEqual(new Set(counter.result.untaken));
    }
  });
});

describe('a state of a chart', () => {
  it('hides the internal actions for delays', () => {
    const a = { after: { 100: 'b' }, entry: 'enter', exit: 'leave' };
    const machine = createMachine({ id: 'm', initial: 'a', states: { a, b: {} } } as never);
    expect(chartOf(machine).states[0]).toMatchObject({ entry: ['enter'], exit: ['leave'] });
  });

  it('names the actors that run in it', () => {
    const machine = createMachine({ id: 'm', invoke: [{ src: 'fetch' }] } as never);
    expect(chartOf(machine).invokes.map(({ name }) => name)).toEqual(['fetch']);
    const withId = createMachine({
      id: 'm',
      invoke: { src: 'fetch', id: 'one', onDone: {} },
    } as never);
    expect(chartOf(withId).invokes.map(({ name }) => name)).toEqual(['fetch as one']);
    expect(chartOf(withId).transitions.map(({ event }) => event)).toEqual(['done one']);
  });

  it('resolves the default target of a history state', () => {
    const states = { a: {}, b: { initial: 'c', states: { c: {}, d: {} } } };
    const history = { plain: { type: 'history' }, deep: { type: 'history', target: 'b.d' } };
    const machine = createMachine({
      id: 'm',
      initial: 'a',
      states: { ...states, ...history },
    } as never);
    const targets = chartOf(machine).states.map(({ initial }) => initial?.targets);
    expect(targets).toEqual([undefined, ['m.b.c'], ['m.a'], ['m.b.d']]);
  });
});

/** Converts a chart state to the shape of `fromSource`, with target names instead of ids. */
function asSource(state: ChartState): object {
  const nameOf = (id: string) => id.split('.').at(-1);
  return {
    name: state.name,
    isFinal: state.type === 'final',
    initial: state.initial?.targets.map(nameOf),
    entry: state.entry,
    exit: state.exit,
    lines: state.transitions.map(({ event, guard, rules, targets }) => ({
      event,
      guard,
      rules,
      targets: targets.map(nameOf),
    })),
    states: state.states.map(asSource),
  };
}

function fromSource(name: string, config: Config): object {
  const byEvent = Object.entries({
    ...(config.always ? { always: config.always } : {}),
    ...config.on,
  });
  return {
    name,
    isFinal: config.type === 'final',
    initial: config.initial === undefined ? undefined : [config.initial],
    entry: listOf(config.entry),
    exit: listOf(config.exit),
    lines: byEvent.flatMap(([event, lines]) =>
      listOf(lines).map((line) => {
        const { guard, target, actions } = (
          typeof line === 'string' ? { target: line } : line
        ) as TransitionConfig;
        const targets = target === undefined ? [] : [target.split('.').at(-1)];
        return { event, guard, rules: listOf(actions), targets };
      }),
    ),
    states: Object.entries(config.states ?? {}).map(([key, state]) => fromSource(key, state)),
  };
}

function listOf(value: unknown): readonly unknown[] {
  if (value === undefined) return [];
  return Array.isArray(value) ? value : [value];
}

it('refuses a chart with more than 100 levels of states', () => {
  const nested = (depth: number): object =>
    depth ? { initial: 'a', states: { a: nested(depth - 1) } } : {};
  expect(statesOf(chartOf(createMachine(nested(100))))).toHaveLength(101);
  expect(() => chartOf(createMachine(nested(101)))).toThrow('nested over 100 deep');
});
