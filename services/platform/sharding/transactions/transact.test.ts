import { describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { LivenessProbe } from './livenessProbe.js';
import { bytesReadingsCodec } from './readValidationCodec.js';
import { transact } from './transact.js';
import { bytesTransactionCodec } from './transactionCodec.js';

it('asks no group to commit a transaction that begins after its deadline', () => {
  const clock = new ManualClock();
  const log: string[] = [];
  const probe = new LivenessProbe<number, number>((_group, { order }, respond) => {
    log.push(order);
    if (order !== 'begin') clock.schedule(1, () => respond({ verdict: 'decided', isDone: true }));
    else clock.schedule(9_000, () => respond({ verdict: 'begun', transaction: 1, floor: 1 }));
  }, clock);
  const parts = () => ['a', 'b'].map((group) => ({ group, commands: [1] }));
  transact({ parts, probe, clock, onRedirect() {}, timeoutMs: 5_000 }, ({ type }) =>
    log.push(type),
  );
  clock.advance(10_000);
  expect(log).toEqual(['run', 'begin', 'unknown']);
});

it('reports an unknown outcome, and does not retry, if the groups have forgotten it', () => {
  const clock = new ManualClock();
  const responses: Record<string, object> = {
    run: { verdict: 'decided', isDone: true },
    begin: { verdict: 'begun', transaction: 1, floor: 1 },
    close: { verdict: 'closed' },
  };
  const probe = new LivenessProbe<number, number>((_group, { order }, respond) => {
    clock.schedule(1, () => respond((responses[order] ?? { verdict: 'over' }) as never));
  }, clock);
  const parts = () => ['a', 'b'].map((group) => ({ group, commands: [1] }));
  const outcomes: unknown[] = [];
  transact({ parts, probe, clock, onRedirect() {}, timeoutMs: 5_000 }, (it) => outcomes.push(it));
  clock.advance(10_000);
  expect(outcomes).toEqual([{ type: 'unknown', reason: 'the outcome is no longer recorded' }]);
});

describe('a transaction over three groups', () => {
  const success = {
    run: { verdict: 'decided', isDone: true },
    begin: { verdict: 'begun', transaction: 1, floor: 1 },
    hold: { verdict: 'held' },
    decide: { verdict: 'decided', isDone: true, answers: [] },
    end: { verdict: 'ended', answers: [] },
    close: { verdict: 'closed', answers: { a: [] } },
  };
  const [silent, aborted] = [{ verdict: 'unknown' }, { verdict: 'decided', isDone: false }];
  const busy = { verdict: 'busy', objection: { shard: 1 } };

  it.each([
    ['commits', {}, {}, 'done', 'close'],
    ['returns at its commit', { end: silent }, { returnsAtCommit: true }, 'done', 'end'],
    ['cannot finish', { end: silent }, {}, 'unknown', 'end'],
    ['has lost results', { end: { verdict: 'ended' } }, {}, 'unknown', 'close'],
    ['finds groups down', { run: silent }, {}, 'notDone', 'run'],
    ['gets no response to its probes', { run: undefined }, {}, 'notDone', 'run'],
    ['never gets its first lock', { begin: busy }, {}, 'notDone', 'begin'],
    [
      'must not wait for a lock',
      { hold: busy, decide: aborted },
      { waitsForLocks: false },
      'notDone',
      'close',
    ],
    [
      'fails a precondition',
      { hold: { verdict: 'refused', why: { refusal: 1 } }, decide: aborted },
      {},
      'refused',
      'close',
    ],
  ])(
    'that %s has one outcome, and leaves nothing running',
    (_, responses, options, type, lastStep) => {
      const [clock, done, onSettledOrBlocked, steps] = [
        new ManualClock(),
        vi.fn(),
        vi.fn(),
        [] as string[],
      ];
      const probe = new LivenessProbe<number, number>((_group, { order }, respond) => {
        const response = { ...success, ...responses }[order];
        steps.push(order);
        if (response) clock.schedule(1, () => respond(response as never));
      }, clock);
      const parts = () => ['a', 'b', 'c'].map((group) => ({ group, commands: [1] }));
      transact(
        { parts, probe, clock, onRedirect() {}, timeoutMs: 1_500, onSettledOrBlocked, ...options },
        done,
      );
      clock.advance(lastStep === 'close' ? 100 : 1_100);
      expect(onSettledOrBlocked, 'lets later transactions go on').toHaveBeenCalled();
      if (lastStep !== 'close') clock.advance(1_000);
      expect([done.mock.calls, steps.at(-1), clock.timers]).toMatchObject([
        [[{ type }]],
        lastStep,
        0,
      ]);
    },
  );
});

it('the binary codecs restore their own messages, and pass over others', () => {
  const [codec, readings] = [bytesTransactionCodec(1, 2), bytesReadingsCodec(3, 4)];
  const command = {
    order: 'run',
    commands: [Uint8Array.of(7, 8), Uint8Array.of(), Uint8Array.of(9)],
  } as const;
  const result = {
    verdict: 'ended',
    answers: [{ result: Uint8Array.of(5) }, { error: 'é' }],
  } as const;
  const reading = [{ index: 1, shards: [2] }];
  const messages = [
    codec.order(command),
    codec.answer(result),
    readings.query(reading),
    readings.answer([true, false]),
  ];
  const decoded = messages.flatMap((bytes) => [
    codec.readOrder(bytes),
    codec.readAnswer(bytes),
    readings.readQuery(bytes),
    readings.readAnswer(bytes),
  ]);
  expect(decoded.filter(Boolean)).toEqual([command, result, reading, [true, false]]);
});

it.each([
  ['busy', 1],
  ['notDone', 2],
  ['unknown', 2],
])('a probe right after the response "%s" brings the requests to %i', (verdict, count) => {
  const send = vi.fn();
  const probe = new LivenessProbe(send, new ManualClock());
  probe.send('b', { order: 'run', commands: [] }, () => {});
  send.mock.lastCall![2]({ verdict });
  probe.checkResponsive(['b'], () => {});
  expect(send).toHaveBeenCalledTimes(count);
});

describe('a transaction with a timeout of 100 ms', () => {
  function start(waitsForLocks = true) {
    const [clock, send, done] = [new ManualClock(), vi.fn(), vi.fn()];
    const parts = () => ['a', 'b'].map((group) => ({ group, commands: [1] }));
    const probe = new LivenessProbe<number, number>(send, clock);
    transact({ parts, probe, clock, onRedirect() {}, timeoutMs: 100, waitsForLocks }, done);
    const respondAfter = (ms: number, verdict: string) => {
      clock.advance(ms);
      send.mock.lastCall![2]({ verdict, objection: { shard: 1 } });
    };
    respondAfter(0, 'decided');
    return { clock, send, done, respondAfter };
  }

  it.each([
    ['begun', 'unknown'],
    ['busy', 'notDone'],
  ])('that gets "%s" at its deadline ends at once as %s', (verdict, type) => {
    const { done, respondAfter } = start();
    respondAfter(100, verdict);
    expect(done.mock.calls).toMatchObject([[{ type }]]);
  });

  it.each([true, false])('still tries to commit after a conflict if it may wait: %s', (isReady) => {
    const { clock, send, respondAfter } = start(isReady);
    respondAfter(1, 'begun');
    respondAfter(1, 'busy');
    clock.advance(1);
    expect(send.mock.lastCall![1]).toMatchObject({ order: 'decide', isReady });
  });
});
