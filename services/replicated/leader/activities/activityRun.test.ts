import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type AnyActorLogic, fromCallback, fromPromise } from 'xstate';
import { setProcessLog } from '../../../../actors/basics/warnings.js';
import { overrideLimits } from '../../../../testSupport/actorProbes/limitOverrides.js';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { abortMessages } from '../../model/abortReason.js';
import { pack } from '../../model/packing/pack.js';
import { sessionIdOf } from '../../model/packing/packedState.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import type { SystemCommand } from '../../model/systemCommand.js';
import { logStrayRejections, runDetached } from '../../sandbox/nodeActivityScope.js';
import { activity, activityDefinitionOf } from '../../step/activity.js';
import { emptyStore, putActivity, scriptedLeader } from '../../testSupport/stores.fixture.js';
import { ActivityRun, describeThrown, type OfferedAttempt } from './activityRun.js';

/** Starts an attempt whose proposals never commit. */
function start(logic: AnyActorLogic | undefined, level = newestSemantics, input?: object) {
  const clock = new ManualClock();
  const proposed: SystemCommand[] = [];
  const refusals: (() => void)[] = [];
  const attempts: OfferedAttempt[] = [];
  const failures: unknown[] = [];
  const claimed = { id: 'a', source: 'a', number: 1, input, claim: { term: 1, token: 7 } };
  const run = new ActivityRun(
    {
      clock,
      getSemanticsLevel: () => level,
      findActivity: () => undefined,
      propose: (command, done) => {
        proposed.push(command);
        if (command.kind === 'report') refusals.push(done!);
      },
      onAttemptEnded: ({ failure }) => void failures.push(failure?.message),
      intercept: (attempt) => logic === retried && attempts.push(attempt) > 0,
    },
    { instance: { address: 'm/k' }, activity: claimed as never },
    logic,
  );
  return { run, clock, proposed, attempts, failures, refusals };
}

const retried = activity(async () => {}, { retry: { attempts: 2, delayMs: 10 } });

it('an attempt that is stopped before it begins does not run', () => {
  const { run, clock, attempts } = start(retried);
  run.stop('ACTIVITY_CANCELLED');
  clock.settle();
  expect(attempts).toEqual([]);
});

it.each([
  ['is not defined in this version', undefined],
  ['cannot be replicated', fromCallback(({ sendBack }) => sendBack({ type: 'x', run() {} }))],
  [
    '10000 events that wait',
    fromCallback(({ sendBack }) => {
      for (let n = 0; n <= 10_000; n++) sendBack({ type: 'x' });
    }),
  ],
])('an attempt fails with "%s"', (message, logic) => {
  const { clock, failures } = start(logic);
  clock.settle();
  expect(failures).toEqual([expect.stringContaining(message)]);
});

it('an input that cannot be decoded fails the attempt, and not the server', () => {
  const { clock, failures } = start(retried, newestSemantics, { $object: 123 });
  clock.settle();
  expect(failures).toEqual([expect.stringContaining('malformed content')]);
});

it('a command takes only as many long reports as its size limit allows', () => {
  const text = 'x'.repeat(100_000);
  const { clock, proposed, refusals } = start(
    fromCallback(({ sendBack }) => {
      for (let n = 0; n < 20; n++) sendBack({ type: 'x', text });
    }),
  );
  clock.settle();
  refusals[0]!();
  clock.advance(1_000);
  expect(proposed.map((command) => Object(command).reports.length)).toEqual([1, 11]);
});

it.each([
  ['an object', { status: 503, close() {} }, { status: 503 }],
  ['a symbol', Symbol('odd'), { message: 'rejected with Symbol(odd)' }],
  [
    'an oversized object',
    Object.fromEntries(Array.from({ length: 20 }, (_, n) => [n, 'x'.repeat(100_000)])),
    { name: 'Error' },
  ],
])('an attempt that throws %s settles with what can be stored', (_, thrown, error) => {
  const { clock, proposed } = start(
    fromCallback(() => {
      throw thrown;
    }),
  );
  clock.settle();
  expect(proposed).toMatchObject([{ kind: 'settle', error }]);
});

describe('a run', () => {
  function begin(logic: AnyActorLogic, fields: object = {}, level: number = newestSemantics) {
    const [leader, attempts, onAttemptEnded] = [scriptedLeader(), [] as OfferedAttempt[], vi.fn()];
    const claim = { term: 1, token: 7, reports: 0 };
    const claimed = putActivity(emptyStore(), 1, { claim, ...fields });
    const run = new ActivityRun(
      {
        ...leader.leaderContext,
        getSemanticsLevel: () => level,
        findActivity: () => claimed.activity,
        onAttemptEnded,
        intercept: (attempt) => attempts.push(attempt) > 0 && !!activityDefinitionOf(logic),
      },
      claimed,
      logic,
    );
    leader.clock.stall(1_000);
    leader.clock.settle();
    return { ...attempts[0]!, ...leader, run, claim, onAttemptEnded };
  }
  const timed = activity(async () => {}, { timeoutMs: 50, retry: { attempts: 3, delayMs: 10 } });

  it('times out once, and its delay counts the failures under earlier leaders', () => {
    const { clock, call, done, pending, onAttemptEnded } = begin(timed, {
      failures: 1,
      attempt: 4,
    });
    clock.advance(50);
    done({ output: 'late' });
    const lastError = { name: 'TimeoutError', code: 'ACTIVITY_TIMEOUT' };
    expect([call.signal.reason, pending]).toMatchObject([
      lastError,
      [{ retryInMs: 20, lastError }],
    ]);
    expect(onAttemptEnded.mock.calls).toMatchObject([
      [{ attempt: 4, durationMs: 50, failure: { thrown: lastError } }],
    ]);
  });

  it.each([0, 1, 2])(
    'leaves no timer and no proposal behind if it stops after %i steps',
    (count) => {
      const { run, clock, done, end, pending } = begin(timed);
      if (count > 0) done({ output: undefined });
      if (count > 1) expect(end(false)).toEqual({ kind: 'settle', number: 1, token: 7 });
      expect(clock.timers).toBe(count === 1 ? 0 : 1);
      run.stop('ACTIVITY_CANCELLED');
      end();
      if (count > 1) clock.advance(100);
      expect([clock.timers, pending]).toEqual([0, []]);
    },
  );

  it('times out after ten minutes without progress, but not while a report waits', () => {
    const { call, clock, claim, end } = begin(retried);
    void call.saveCheckpoint(1);
    clock.advance(900_000);
    claim.reports = 1;
    end();
    clock.advance(599_999);
    expect(call.signal.aborted).toBe(false);
    clock.advance(1);
    expect(end()).toMatchObject({ lastError: { code: 'ACTIVITY_TIMEOUT', outcome: 'unknown' } });
  });

  it('of plain logic passes a broken connection on, since it has no id to repeat', () => {
    const { done, pending } = begin(fromCallback(() => {}));
    done({ error: { code: 'ECONNRESET' } });
    expect(pending).toEqual([
      { kind: 'settle', number: 1, token: 7, error: { code: 'ECONNRESET' } },
    ]);
  });

  it('goes on at once after reports that were applied, and otherwise pauses', () => {
    const logic = fromCallback(({ receive, sendBack }) => receive(sendBack));
    const { run, clock, claim, end, pending } = begin(logic);
    for (const type of 'abc') run.send({ type });
    clock.settle();
    claim.reports = 1;
    end();
    const rest = { after: 1, reports: [{ value: { type: 'b' } }, { value: { type: 'c' } }] };
    Object.assign(claim, { token: 8, reports: 3 });
    expect([end(), pending, clock.timers]).toMatchObject([rest, [], 1]);
    clock.advance(100);
    expect(pending).toMatchObject([rest]);
  });

  it('stops its callback, which then receives and sends nothing', () => {
    const seen: string[] = [];
    const { run, clock, pending } = begin(
      fromCallback(({ receive }) => {
        receive(({ type }) => void seen.push(type));
        return () => void seen.push('cleanup');
      }),
    );
    run.send({ type: 'late' });
    run.stop('ACTIVITY_CANCELLED');
    clock.settle();
    expect([seen, pending]).toEqual([['cleanup'], []]);
  });

  it('replaces only a waiting checkpoint that no command can have carried', () => {
    const { call, claim, end, pending } = begin(retried);
    for (let n = 1; n <= 70; n++) void call.saveCheckpoint(n);
    claim.reports = 63;
    end();
    expect(pending[0].reports).toMatchObject([{ checkpoint: 64 }, { checkpoint: 70 }]);
  });

  it.each([
    [98, undefined],
    [99, 'ACTIVITY_OUTPUT'],
  ])('with limits of 100 and a text of %i characters ends with %s', (length, code) => {
    onTestFinished(overrideLimits({ stateLengthMax: 100, checkpointBytesMax: 100 }));
    const [{ done, end }, { call }] = [begin(retried), begin(retried)];
    done({ output: 'x'.repeat(length) });
    void call.saveCheckpoint('x'.repeat(length));
    expect(['unstorable' in end(), call.signal.reason?.code]).toEqual([code !== undefined, code]);
  });

  it.each(['output', 'error'])(
    'keeps the class of an error as the %s of a plain promise',
    async (field) => {
      const error = new Error('no');
      const { end } = begin(
        fromPromise(() => (field === 'error' ? Promise.reject(error) : Promise.resolve(error))),
        {},
        2,
      );
      await new Promise(setImmediate);
      expect(end()[field]).toMatchObject({ $error: { message: 'no' } });
    },
  );

  it.each([true, false])(
    'that has returned learns of a stop only if reports wait: %s',
    async (waits) => {
      const { call, done, run } = begin(timed);
      if (waits) void call.saveCheckpoint(1);
      done({ output: 1 });
      run.stop('ACTIVITY_SUSPENDED');
      const code = await call.saveCheckpoint(2).catch((error) => error.code);
      expect(code === 'ACTIVITY_SUSPENDED').toBe(waits);
    },
  );

  it('of plain logic can return an error as its output', () => {
    const { done, pending } = begin(fromCallback(() => {}));
    done({ output: new Error('found') });
    expect(pending).toMatchObject([{ output: { $error: { message: 'found' } } }]);
  });

  it('ends a command of reports at exactly 1 MiB', () => {
    const { call, end, clock } = begin(timed);
    const overhead = JSON.stringify({ kind: 'progress', event: { type: '' } }).length;
    for (const length of [2 ** 20 - overhead, 1]) void call.sendBack({ type: 'x'.repeat(length) });
    end(false);
    clock.advance(100);
    expect(end().reports.length).toBe(1);
  });

  it('gets the actors in its input with their session ids', () => {
    const { call } = begin(timed, { input: { $actor: 3 } });
    expect(call.input).toHaveProperty('sessionId', sessionIdOf(3));
  });
});

it.each([
  ['text', 'text'],
  [{ a: 1 }, '{"a":1}'],
  [undefined, 'unknown'],
  [1n, 'unknown'],
])('the thrown value %o reads %s', (thrown, message) => {
  expect(describeThrown(thrown)).toEqual({ name: 'Error', message });
});

it.each([
  [{ output: 1 }, [], []],
  [{ error: new RangeError('no') }, ['no'], ['RangeError']],
  [{ error: { message: 'no', code: 'EPERM' } }, ['no'], ['EPERM']],
  [undefined, [abortMessages.ACTIVITY_CANCELLED], ['ACTIVITY_CANCELLED']],
])(
  'the span of an attempt with the outcome %j ends once, with the errors %j',
  (outcome, messages, types) => {
    const [key, span] = [
      Symbol.for('opentelemetry.js.api.1'),
      { setAttribute: vi.fn(), setStatus: vi.fn(), end: vi.fn() },
    ];
    const [before, context] = [Reflect.get(globalThis, key), { setValue: (): object => context }];
    onTestFinished(() => void Reflect.set(globalThis, key, before));
    Reflect.set(globalThis, key, {
      trace: { getTracer: () => ({ startSpan: () => span }) },
      context: { active: () => context },
    });
    const { run, clock, attempts } = start(retried);
    clock.settle();
    if (outcome) attempts[0]!.done(outcome);
    run.stop('ACTIVITY_CANCELLED');
    expect([
      span.setStatus.mock.calls.map(([{ message }]) => message),
      span.end.mock.calls,
    ]).toEqual([messages, [[]]]);
    expect(span.setAttribute.mock.calls).toEqual(types.map((type) => ['error.type', type]));
  },
);

it('an event without a checkpoint leaves the stored checkpoint alone', () => {
  const { clock, attempts, proposed } = start(retried);
  clock.settle();
  void attempts[0]!.call.sendBack({ type: 'a' });
  expect(Object(proposed[0]).reports).toEqual([{ kind: 'progress', event: { type: 'a' } }]);
});

it('an event for an actor in the input is packed only once', () => {
  const [{ leaderContext, clock, pending }, event] = [
    scriptedLeader(),
    { type: 'a', at: new Date(1) },
  ];
  const claimed = putActivity(emptyStore(), 1, { claim: {}, input: { $actor: 2 } });
  const logic = fromCallback(({ input }: any) => void input.send(event));
  const run = new ActivityRun(leaderContext as never, claimed, logic);
  clock.settle();
  run.stop('ACTIVITY_CANCELLED');
  expect(pending[0].reports).toEqual([
    { kind: 'delivery', value: { event: pack(event, ''), to: 2 } },
  ]);
});

it('a stray rejection is logged if a side effect has caused it, and is otherwise fatal', () => {
  const keys = ['effectOwners', 'processLog'].map((name) => Symbol.for(`raftchart.${name}`));
  const saved = Object.fromEntries(keys.map((key) => [key, Reflect.get(globalThis, key)]));
  const [on, count] = [
    vi.spyOn(process, 'on').mockReturnThis(),
    vi.spyOn(process, 'listenerCount').mockReturnValueOnce(2).mockReturnValueOnce(1),
  ];
  Reflect.deleteProperty(globalThis, keys[0]!);
  onTestFinished(() => {
    Reflect.get(globalThis, keys[0]!)?.disable();
    Object.assign(globalThis, saved);
    for (const spy of [on, count]) spy.mockRestore();
  });
  const log = vi.fn();
  setProcessLog((line) => log(line));
  logStrayRejections();
  logStrayRejections();
  const reject = () => on.mock.calls[1]![1](new Error('stray'));
  runDetached(reject, 'the owner');
  runDetached(() => runDetached(reject), 'an outer owner');
  expect(reject).toThrow('stray');
  expect(log.mock.calls).toEqual([[expect.stringContaining('the owner did not await')]]);
  for (const owner of [undefined, 'the owner']) runDetached(on.mock.calls[0]![1], owner);
  expect(log.mock.calls.slice(1)).toEqual([[expect.stringContaining('the owner threw')]]);
});
