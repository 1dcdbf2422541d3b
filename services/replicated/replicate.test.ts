import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createActor, createMachine, setup, waitFor } from 'xstate';
import { createCluster } from '../../actors/cluster.js';
import { attachSearch } from './leader/searchHooks.js';
import { definitionOf, replicate } from './replicate.js';
import { now } from './sandbox/stepContext.js';
import { NotReplicable } from './step/validation/notReplicable.js';
import { InstantGroup } from './testSupport/instantGroup.fixture.js';

const turnstile = setup({
  types: {
    context: {} as { passed: number },
    events: {} as { type: 'coin' } | { type: 'push' },
  },
  actions: { count: assign({ passed: ({ context }) => context.passed + 1 }) },
}).createMachine({
  context: { passed: 0 },
  initial: 'locked',
  states: {
    locked: { on: { coin: 'unlocked' } },
    unlocked: { on: { push: { target: 'locked', actions: 'count' } } },
  },
});

describe('a replicated machine', () => {
  it('is an actor whose state is on all servers', async () => {
    const machines = replicate({ turnstile });
    const cluster = await createCluster({ servers: 3, stateMachine: machines });
    try {
      const north = machines.actor(cluster, 'turnstile', 'north');
      const view = createActor(north).start();
      view.send({ type: 'coin' });
      await waitFor(view, (snapshot) => snapshot.matches('unlocked'));
      expect((await north.execute({ type: 'push' })).snapshot.context).toEqual({ passed: 1 });
      await waitFor(view, ({ context }) => context.passed === 1);
      expect((await north.read()).value).toBe('locked');
      view.stop();
    } finally {
      await cluster.stop();
    }
  });

  it('needs a name without a slash, and integer durations', () => {
    expect(() => replicate({ 'turn/stile': turnstile })).toThrow('turn/stile: a machine name must');
    expect(() => replicate({ turnstile }, { finalKeptMs: -1 })).toThrow('finalKeptMs: -1 is not');
    expect(() => replicate({ turnstile }, { finalKeptMs: 1e300 })).toThrow('finalKeptMs');
  });
});

function validationErrorOf(config: object, options: object = {}): string | undefined {
  try {
    replicate({ order: createMachine({ id: 'm', ...config } as never) }, options);
    return undefined;
  } catch (error) {
    expect(error).toBeInstanceOf(NotReplicable);
    return (error as NotReplicable).message;
  }
}

describe('the dry run of a machine', () => {
  it.each([
    ['a function', { context: () => ({ run: () => 1 }) }, 'context.run: a function', 'keep plain'],
    [
      'a huge number',
      { context: () => ({ n: 10n ** 99_999n }) },
      'context.n: a bigint',
      'use JSON',
    ],
  ])(
    'rejects an initial state that uses %s, and suggests a remedy',
    (_, config, reason, remedy) => {
      const line = `- machine order, m, at startup: ${reason}`;
      const message = validationErrorOf(config, { traps: true });
      expect(message).toContain(line);
      expect(message).toContain(`; ${remedy}`);
    },
  );

  it('accepts an initial state that uses the time and random numbers', () => {
    const context = () => ({ at: [now(), Date.now()], id: Math.random() });
    expect(validationErrorOf({ context }, { traps: true })).toBeUndefined();
  });

  it('tolerates an input function that throws for the test key', () => {
    const input = (key: string) => BigInt(key);
    expect(validationErrorOf({}, { input: { order: input } })).toBeUndefined();
  });
});

describe('a machine that needs input', () => {
  const cart = setup({
    types: { context: {} as { items: number }, input: {} as { items: string[]; key: string } },
  }).createMachine({ id: 'cart', context: ({ input }) => ({ items: input.items.length }) });

  it('rejects a first event that comes without input, and names the remedy', () => {
    const entry = { index: 1, term: 1, at: 0, random: () => 0 };
    const command = { machine: 'cart', key: 'k', event: { type: 'any' } } as const;
    expect(() => replicate({ cart })().apply(command, entry)).toThrow(
      'call start({ input }) first',
    );
    expect(() =>
      replicate({ cart }, { input: { cart: (key) => ({ key, items: [] }) } }),
    ).not.toThrow();
  });

  it('may reject some keys', () => {
    const numbered = createMachine({
      context: ({ input }) => {
        if (!/^\d+$/u.test((input as unknown as { key: string }).key)) throw new Error('a number');
        return {};
      },
    });
    expect(() => replicate({ numbered })).not.toThrow();
  });
});

describe('the options', () => {
  const charts = { a: createMachine({}), b: createMachine({}) };

  it.each([
    [{ rewriteHistoryBeforeMs: -1 }, 'rewriteHistoryBeforeMs: -1'],
    [{ stepTimeoutMs: 9 }, 'stepTimeoutMs: 9'],
    [{ effects: 'all' }, 'effects: all'],
    [{ before: {} }, 'expected the result of replicate()'],
    [{ indexes: { c: [] } }, 'indexes: there is no machine c'],
    [{ indexes: { a: 'abcdefghi'.split('') } }, 'up to 8'],
    [{ storedAs: { c: 'd' } }, 'storedAs: there is no machine c'],
    [{ storedAs: { a: 'b' } }, 'both be stored as b'],
  ])('%j are refused', (options, message) => {
    expect(() => replicate(charts, options as never)).toThrow(message);
  });

  it('may reach their limits, and an empty list builds no index', () => {
    const options = { stepTimeoutMs: 3_600_000, indexes: { a: 'abcdefgh'.split(''), b: [] } };
    const { indexes } = definitionOf(replicate(charts, options)).codeVersions.newest;
    expect([...indexes!.keys()]).toEqual(['a']);
  });

  it.each([true, false])(
    'of a server that is simulated (%s) decide on real time',
    (isSimulated) => {
      const server = replicate(charts)('s1', { isSimulated } as never);
      const views = Object(server)[attachSearch]();
      expect([views.isSimulated, views.nowMs() === 0]).toEqual([isSimulated, isSimulated]);
    },
  );

  it('print the error of an action by default', async () => {
    const [error, print] = [new Error('no'), vi.spyOn(console, 'error').mockReturnValue()];
    onTestFinished(() => print.mockRestore());
    const entry = () => {
      throw error;
    };
    const machines = replicate({ m: createMachine({ entry }) }, { effects: 'leader' });
    new InstantGroup(machines).send('k', 'go');
    await Promise.resolve();
    expect(print.mock.calls).toEqual([
      [expect.stringMatching(/^raftchart: an action of m\/k threw: Error: no; at .*$/u)],
    ]);
  });
});
