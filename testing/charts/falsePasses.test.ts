/** Faults that a test of each single transition misses, and the reports that they cause. */
import { describe, expect, it } from 'vitest';
import { assign, createMachine, fromPromise, spawnChild } from 'xstate';
import { coverageText } from './coverage.js';
import type { PathFailed } from './pathFailedError.js';
import { paths } from './paths.js';
import { testEvents } from './replay.js';
import { runPromiseJobs } from './requests.js';
import type { SutTools, TestEvent } from './systemUnderTest.js';
import { testPaths } from './testPaths.js';

const listing =
  (...types: string[]) =>
  () =>
    types.map((type) => ({ type }));
const idleSut = () => ({ send() {}, check() {} });
const failureOf = (test: Promise<unknown>) =>
  test.then(
    () => expect.unreachable('the test passed'),
    (error: PathFailed) => error,
  );
const checking =
  (state: () => string) =>
  ({ value }: { value: unknown }) => {
    if (state() !== value) throw new Error(`it is ${state()}`);
  };
const request = fromPromise(async () => 1);

const turnstile = createMachine({
  initial: 'locked',
  states: { locked: { on: { coin: 'open' } }, open: { on: { push: 'locked' } } },
});

describe('a counter that `check` cannot see', () => {
  const login = createMachine({
    context: { failures: 0 },
    initial: 'out',
    states: {
      out: {
        on: {
          wrong: [
            { guard: ({ context }) => context.failures === 5, target: 'blocked' },
            { actions: assign({ failures: ({ context }) => context.failures + 1 }) },
          ],
          reset: { actions: assign({ failures: 0 }) },
        },
      },
      blocked: {},
    },
  });
  const sutThatIgnoresResetAt = (ignoredAt: number) => () => {
    let failures = 0;
    return {
      send({ type }: { type: string }) {
        if (type === 'wrong') failures++;
        else if (failures !== ignoredAt && failures <= 5) failures = 0;
      },
      check: checking(() => (failures > 5 ? 'blocked' : 'out')),
    };
  };
  const events = listing('wrong', 'reset');

  it.each([1, 2, 3, 4, 5])('is verified after a reset at %i', async (ignoredAt) => {
    const sut = sutThatIgnoresResetAt(ignoredAt);
    expect((await failureOf(testPaths(login, { events, sut }))).message).toContain('it is blocked');
  });

  it('passes if it is right', async () => {
    const { untaken } = await testPaths(login, { events, sut: sutThatIgnoresResetAt(-1) });
    expect(untaken).toEqual([]);
  });
});

describe('a turnstile that jams after its first push', () => {
  const events = listing('push', 'coin');
  const sut = () => {
    let [state, isJammed] = ['locked', false];
    return {
      send({ type }: { type: string }) {
        if (type === 'coin' && !isJammed) state = 'open';
        if (type === 'push' && state === 'open') [state, isJammed] = ['locked', true];
      },
      check: checking(() => state),
    };
  };

  it.each(['events', 'transitions', 'lines'] as const)(
    'fails without filler steps, covering %s',
    async (cover) => {
      const { message, replay } = await failureOf(testPaths(turnstile, { events, sut, cover }));
      expect(message.split('\n')).toEqual([
        'after coin → push → coin: it is locked',
        'Expected state: "open"',
        'Expected context: {}',
        'Replay with testEvents: [{"type":"coin"},{"type":"push"},{"type":"coin"}]',
      ]);
      await expect(testEvents(turnstile, { events: replay, sut })).rejects.toThrow(message);
    },
  );

  it('passes without pairs, and the coverage says that they are missing', async () => {
    const coverage = await testPaths(turnstile, { events, sut, pairStepsMax: 0 });
    expect(coverageText(coverage)).toContain('- 0 of 6 pairs taken');
    expect(coverage.transitions).toEqual(coverage.lines);
  });

  it('is still reported if stop throws', async () => {
    const stop = () => Promise.reject(new Error('no browser'));
    const [, second] = paths(turnstile, { events });
    const failing = { send() {}, check: checking(() => 'locked'), stop };
    await expect(second!.test(failing)).rejects.toThrow(/it is locked.*failed: no browser/su);
    await expect(second!.test({ ...idleSut(), stop })).rejects.toThrow('no browser');
  });
});

describe('timers', () => {
  const offer = createMachine({
    initial: 'open',
    states: { open: { on: { look: {} }, after: { 30_000: 'expired' } }, expired: {} },
  });
  const postponing = (byMs: number) => () => {
    let [nowMs, dueMs] = [0, 30_000];
    return {
      send({ type }: TestEvent<typeof offer>, { afterMs }: { afterMs: number }) {
        nowMs += afterMs;
        if (type === 'look' && nowMs < dueMs) dueMs += byMs;
      },
      check: checking(() => (nowMs >= dueMs ? 'expired' : 'open')),
    };
  };
  const events = listing('look');

  it.each([1, 30_000, 45_000, 59_000, 1e9])(
    'fail if an event postpones one by %i ms',
    async (ms) => {
      const options = { events, sut: postponing(ms), pairStepsMax: 0 };
      const { replay } = await failureOf(testPaths(offer, options));
      await expect(testEvents(offer, { events: replay, sut: postponing(ms) })).rejects.toThrow(
        'it is open',
      );
      await testEvents(offer, { events: replay, sut: postponing(0) });
    },
  );

  it('fail if an uncancelled one is due after the next', async () => {
    const machine = createMachine({
      initial: 'a',
      states: {
        a: { on: { go: 'b' }, after: { 900: 'late' } },
        b: { after: { 10: 'c' } },
        c: {},
        late: {},
      },
    });
    const sut = () => {
      let [nowMs, goMs] = [0, Infinity];
      return {
        send({ type }: { type: string }, { afterMs }: { afterMs: number }) {
          nowMs += afterMs;
          if (type === 'go') goMs = Math.min(goMs, nowMs);
        },
        check: checking(() => {
          if (nowMs >= 900) return 'late';
          if (nowMs < goMs) return 'a';
          return nowMs < goMs + 10 ? 'b' : 'c';
        }),
      };
    };
    const slow = paths(machine, { events: listing('go') }).find(
      ({ description }) => description === 'go → go: b, slowly',
    );
    await expect(slow!.test(sut())).rejects.toThrow('it is late');
  });

  it('leave a test undecided if it cannot wait', async () => {
    const sut = () => {
      let state = 'open';
      const send = ({ type }: { type: string }) => type === 'look' || (state = 'expired');
      return { send, check: checking(() => state) };
    };
    await expect(testPaths(offer, { events, sut })).rejects.toMatchObject({
      doubts: [{ name: 'deadlines' }],
    });
    await testPaths(offer, { events, sut, waive: ['deadlines'] });
  });
});

describe('the result of a cancelled actor', () => {
  const search = createMachine({
    initial: 'loading',
    states: {
      loading: {
        invoke: { id: 'load', src: request, onDone: 'shown', onError: 'shown' },
        on: { cancel: 'cancelled' },
      },
      cancelled: { type: 'final' },
      shown: { type: 'final' },
    },
  });
  const [done, failed] = ['xstate.done.actor.load', 'xstate.error.actor.load'];
  const events = listing('cancel', done, failed);
  const reacting = (onLate: (type: string) => boolean) => () => {
    let state = 'loading';
    return {
      send({ type }: { type: string }) {
        if (type === 'cancel') state = 'cancelled';
        else if (state === 'loading' || onLate(type)) state = 'shown';
      },
      check: checking(() => state),
    };
  };

  it('must change nothing', async () => {
    await testPaths(search, { events, sut: reacting(() => false) });
    const sut = reacting(() => true);
    await expect(testPaths(search, { events, sut })).rejects.toThrow(
      `cancel → ${done}: it is shown`,
    );
    await testPaths(search, { events, sut, lateResults: false });
  });

  it('includes errors', async () => {
    const sut = reacting((type) => type === failed);
    await expect(testPaths(search, { events, sut })).rejects.toThrow(failed);
  });

  it('fails the test if send throws', async () => {
    const sut = reacting(() => JSON.parse('no request'));
    await expect(testPaths(search, { events, sut })).rejects.toThrow(done);
  });
});

describe.each([
  ['loading', request, false],
  ['loading', request, true],
  ['loading', 'unimplemented', false],
  ['waiting', request, false],
])('a stale result, if typing leads to %s (%#)', (target, src, children) => {
  const search = createMachine({
    initial: 'idle',
    on: { type: `.${target}` },
    states: {
      idle: {},
      waiting: { on: target === 'waiting' ? { submit: 'loading' } : {} },
      loading: { invoke: { id: 'load', src, onDone: 'shown', onError: 'idle' } },
      shown: {},
    },
  });
  const options = { children, pairStepsMax: 0 };
  /** A search box that wrongly takes an old output or error in the state `careless`. */
  const box =
    (careless?: string, outcome = 'output') =>
    (tools: SutTools) => {
      let [state, latest] = ['idle', 0];
      const load = async (number: number) => {
        const own = await tools.request('load').then(
          () => 'output',
          () => 'error',
        );
        const isCurrent = number === latest && state === 'loading';
        if (isCurrent || (state === careless && own === outcome))
          state = own === 'output' ? 'shown' : 'idle';
      };
      return {
        send({ type }: { type: string }) {
          if (type !== 'type' && !(type === 'submit' && state === 'waiting')) return;
          state = type === 'type' ? target : 'loading';
          if (state === 'loading') void load(++latest);
        },
        check: checking(() => state),
      };
    };

  it('passes a correct system', () => testPaths(search, { ...options, sut: box() }));

  it.each([
    ['output', 'loading'],
    ['output', 'idle'],
    ['error', 'loading'],
    ['error', 'shown'],
  ])('is found as an %s in %s, and replays', async (outcome, careless) => {
    const sut = box(careless, outcome);
    const failure = await failureOf(testPaths(search, { ...options, sut }));
    expect(failure.message).toContain('load {"isStale":true}: it is');
    const replay = { children, events: failure.replay };
    await expect(testEvents(search, { ...replay, sut })).rejects.toThrow('{"isStale":true}: it is');
    await testEvents(search, { ...replay, sut: box() });
  });

  it('leaves a test undecided that settles only the latest request itself', async () => {
    const sut = () => {
      let settle = { resolve(_output: unknown) {}, reject() {} };
      const system = box()({
        request: () => new Promise<any>((resolve, reject) => (settle = { resolve, reject })),
      });
      const send = (event: { type: string }) => {
        if (event.type.includes('.done.')) settle.resolve(undefined);
        if (event.type.includes('.error.')) settle.reject();
        system.send(event);
        return runPromiseJobs();
      };
      return { ...system, send };
    };
    await expect(testPaths(search, { ...options, sut })).rejects.toMatchObject({
      doubts: [{ name: 'stale-result:load' }],
    });
    await testPaths(search, { ...options, sut, waive: ['stale-result:load'] });
  });
});

describe('a request', () => {
  const invoke = { id: 'load', src: request, onDone: 'again', onError: 'again' };
  const twice = createMachine({
    initial: 'loading',
    states: {
      loading: { invoke },
      again: { invoke: { ...invoke, onDone: 'end', onError: 'end' } },
      end: {},
    },
  });
  const events = [
    { type: 'xstate.done.actor.load', output: 'found' },
    { type: 'xstate.error.actor.load', error: 'offline' },
  ];

  it('gets the output or the error of its event, without a handler', async () => {
    const results: string[] = [];
    const sut = ({ request: load }: SutTools) => {
      void load('load')
        .then((output) => results.push(output))
        .then(() => load('load'))
        .catch((error) => results.push(error));
      return { states: { '*'() {} } };
    };
    await testEvents(twice, { events, sut });
    expect(results).toEqual(['found', 'offline']);
  });

  it('must be pending when the chart gets its result', async () => {
    const sut = ({ request: load }: SutTools) => {
      void load('load');
      return idleSut();
    };
    await expect(testEvents(twice, { events, sut })).rejects.toThrow('no pending request load');
  });
});

describe('generated paths', () => {
  it.each([false, true])(
    'deliver the result of a spawned actor once (children: %s)',
    async (children) => {
      const machine = createMachine({
        entry: spawnChild(request, { id: 'job' }),
        initial: 'busy',
        states: { busy: { on: { 'xstate.done.actor.job': 'idle' } }, idle: {} },
      });
      const events = listing('xstate.done.actor.job');
      const coverage = await testPaths(machine, { events, children, sut: idleSut });
      expect(coverage).toMatchObject({ untaken: [], events: 1 });
    },
  );

  it.each([99, 101])(
    'find a limit of %i instead of 100, between the listed values',
    async (limit) => {
      const machine = createMachine({
        initial: 'open',
        states: {
          open: { on: { pay: { guard: ({ event }) => event.amount >= 100, target: 'paid' } } },
          paid: {},
        },
      });
      const sutWith = (least: number) => () => {
        let state = 'open';
        const send = (event: any) => event.amount >= least && (state = 'paid');
        return { send, check: checking(() => state) };
      };
      const events = () => [5, 5_000].map((amount) => ({ type: 'pay', amount }));
      await testPaths(machine, { events, sut: sutWith(100) });
      await expect(testPaths(machine, { events, sut: sutWith(limit) })).rejects.toThrow(
        `after pay {"amount":${Math.min(limit, 100)}}`,
      );
    },
  );

  it('report a truncated search and an event that is never sent', () => {
    const events = listing('coin', 'xstate.done.actor.typo');
    const waive = ['unreached:xstate.done.actor.typo', 'limit', 'unreached:open: push line 1'];
    for (const name of waive) {
      const others = waive.filter((other) => other !== name);
      expect(() => paths(turnstile, { events, limit: 1, waive: others })).toThrow(`[${name}]`);
    }
    expect(paths(turnstile, { events, limit: 1, waive })).toHaveLength(1);
  });

  it('have unique, short titles, also if events have cycles', () => {
    const cycle: { self?: object } = {};
    cycle.self = cycle;
    const events = () => [1, 2].map((n) => ({ type: 'coin', cycle, text: 'x'.repeat(200) + n }));
    const titles = paths(turnstile, { events, waive: ['unreached'] }).map(
      ({ description }) => description,
    );
    expect(new Set(titles).size).toBe(titles.length);
    expect(titles.filter(({ length }) => length > 110)).toEqual([]);
  });

  it('end on an abort, even while the system hangs, and stop the system', async () => {
    const controller = new AbortController();
    const reason = new Error('enough');
    let stops = 0;
    const send = () => new Promise(() => queueMicrotask(() => controller.abort(reason)));
    const sut = () => ({ send, check() {}, stop: () => stops++ });
    const options = { events: listing('coin', 'push'), sut, signal: controller.signal };
    await expect(testPaths(turnstile, options)).rejects.toBe(reason);
    expect(stops).toBe(1);
  });
});
