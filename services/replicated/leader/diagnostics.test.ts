import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import type { RaftEvent } from '../../../actors/observing/raftEvents.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { slow } from '../../../testSupport/sampling.js';
import { EventLogger } from '../../platform/operations/monitoring/eventLogging.js';
import { traceStep } from '../log/applying/stepSpans.js';
import { shardOf } from '../log/sharding/shardsOfRequest.js';
import { InstanceStore } from '../model/state/instanceStore.js';
import { activeTrace } from '../model/tracing.js';
import { definitionOf, replicate } from '../replicate.js';
import { InstancesLog } from '../testSupport/instancesLog.fixture.js';
import { TroubledOrders } from '../testSupport/troubledOrders.fixture.js';
import { Diagnostics } from './diagnostics.js';

function linesOf(events: readonly RaftEvent[]): string[] {
  const lines: string[] = [];
  const logger = new EventLogger(
    () => 0,
    (line) => lines.push(line),
  );
  for (const event of events) logger.onEvent(event);
  return lines;
}

describe('a leader', () => {
  it('logs where an activity and a machine threw, and counts the attempts', () => {
    const orders = new TroubledOrders();
    const events: RaftEvent[] = orders.warnings;
    orders.log.instances.whenFailed((failed) => events.push({ type: 'instanceFailed', ...failed }));
    for (const key of 'ab') orders.send(key, 'pay');
    orders.failLastAttempt();
    expect(() => orders.send('a', 'crash')).toThrow('no plan');
    orders.send('c', 'delay');
    orders.tick(1);
    expect(linesOf(events)).toEqual([
      expect.stringMatching(
        /^instance b .* attempt 1 of charge \(retry in 60000 ms\).*declineCard/u,
      ),
      expect.stringMatching(/^instance a of order threw on the event crash: .*computeLateFee/u),
      expect.stringMatching(/^instance c of order failed: the order has no plan; at .*LateFee/u),
    ]);
    expect(orders.log.instances.instanceStatistics(1)).toMatchObject({
      byCondition: { failed: 1, retrying: 1, paused: 0, normal: 1 },
      activities: { running: 1, waiting: 1 },
      attempts: { succeeded: 0, retried: 1, failed: 0 },
      attemptDurations: { counts: expect.arrayContaining([1]) },
      failuresMax: 1,
    });
  });

  it('reports where a machine threw as its instance began', () => {
    const readPlan = ({ input }: any) => ({ cents: input.plan.cents });
    const log = new InstancesLog(createMachine({ context: readPlan })).adoptNewestSemantics();
    const warnings: RaftEvent[] = [];
    log.becomeLeader().instances.whenWarned((warning) => warnings.push(warning));
    const start = { duty: 'send', machine: 'm', key: 'k', events: [], start: { input: {} } };
    expect(() => log.apply(start)).toThrow('cents');
    expect(() => log.send({ type: 'pay' })).toThrow('cannot begin');
    const warning = { stack: expect.stringContaining('readPlan') };
    expect(warnings).toMatchObject([warning, warning]);
  });

  it('reports timers that fall behind', slow, () => {
    const orders = new TroubledOrders();
    for (let key = 0; key < 300; key++) orders.send(String(key), 'reserve');
    const lagMs = () => orders.log.instances.instanceStatistics(31_000).timerLagMs;
    expect(lagMs()).toBe(30_000);
    for (let tick = 0; tick < 3; tick++) orders.tick(31_000);
    expect([orders.warnings, lagMs()]).toEqual([[{ type: 'timersLate', ms: 30_000 }], 0]);
    expect(linesOf(orders.warnings)[0]).toContain('30000 ms late');
  });

  it('reports messages that another group does not take', () => {
    const orders = new TroubledOrders();
    const { log } = orders;
    log.instances.whenServing((shard) => shard !== shardOf('order', 'far'));
    log.stepDown().instances.whenRouting((_, done) => done(false));
    log.becomeLeader();
    orders.nowMs = log.clock.wallMs();
    orders.send('a', 'tell', { to: 'far', event: { type: 'pay' } });
    log.clock.advance(9_000);
    expect(orders.warnings).toEqual([]);
    log.clock.advance(16_000);
    expect(linesOf(orders.warnings)).toEqual([expect.stringMatching(/^1 messages between/u)]);
    const { outbox } = log.instances.instanceStatistics(log.clock.wallMs());
    expect(outbox).toMatchObject({ count: 1, ageMs: 25_000 });
  });
});

it('keeps the stacks of the 1,000 latest errors', () => {
  const [diagnostics, error] = [new Diagnostics(), new Error('x')];
  for (const key of [...Array(1_000).keys(), 0, 1_000])
    diagnostics.keepStack(`m/${key}`, 'x', error);
  expect([0, 1, 2].map((key) => 'stack' in diagnostics.stackField(`m/${key}`, 'x'))).toEqual([
    true,
    false,
    true,
  ]);
});

it('warns of work that waits for memory once in 10 s', () => {
  const diagnostics = Object.assign(new Diagnostics(), { onWarning: vi.fn() });
  for (const ms of [0, 9_999, 10_000]) diagnostics.reportMemoryWait(`${ms}`, ms, { advice: '' });
  expect(diagnostics.onWarning.mock.calls).toMatchObject([[{ work: '0' }], [{ work: '10000' }]]);
  expect(diagnostics.statistics(new InstanceStore(), 0, 0).memoryWaits).toBe(3);
});

it.each([
  ['paid', 'go', 'm go', 'paid', []],
  [{ a: 'b' }, 'go', 'm go', '{"a":"b"}', []],
  [new Error('no'), 'go', 'm go', undefined, [[{ code: 2, message: 'no' }]]],
  ['paid', 'xstate.done.actor.job-17', 'm xstate.done.actor', 'paid', []],
  ['paid', 'typed-by-a-client', 'm *', 'paid', []],
])('the span of a step to %j on %s is named %s', (outcome, type, spanName, state, statuses) => {
  const spanContext = () => ({ traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 1 });
  const [clock, span] = [
    new ManualClock(),
    { spanContext, setAttribute: vi.fn(), setStatus: vi.fn(), end: vi.fn() },
  ];
  const startSpan = vi.fn().mockReturnValue(span);
  vi.stubGlobal(Symbol.for('opentelemetry.js.api.1'), {
    context: {
      active: () => ({
        getValue: () => span,
        setValue: (_: symbol, parent: typeof span) => parent.spanContext(),
      }),
    },
    trace: { getTracer: () => ({ startSpan }) },
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  traceStep(
    { ...activeTrace()!, address: 'm/k', cause: 'start', event: { type }, outcome },
    clock,
    definitionOf(
      replicate({
        m: createMachine({ on: { go: '.a', '*': '.a' }, initial: 'a', states: { a: {} } }),
      }),
    ).codeVersions.all(),
  );
  clock.settle();
  const [name, { attributes }, parent] = startSpan.mock.lastCall!;
  expect([name, attributes['raftchart.state'], parent]).toMatchObject([
    spanName,
    state,
    spanContext(),
  ]);
  expect([span.setStatus.mock.calls, span.end.mock.calls]).toEqual([statuses, [[]]]);
  expect(span.setAttribute.mock.calls).toEqual(statuses.map(() => ['error.type', 'Error']));
  expect(attributes['raftchart.event']).toBe(type);
});

it.each(['checkTimers', 'checkOutbox'] as const)('%s warns after 10 s, once in 10 s', (check) => {
  const diagnostics = Object.assign(new Diagnostics(), { onWarning: vi.fn() });
  const outbox = { length: 1, backlog: () => ({ count: 1, oldestMs: 0 }) };
  const store = { outbox, timerQueue: { earliest: { timer: { dueMs: 0 } } } };
  for (const ms of [9_999, 10_000, 19_999, 20_000]) diagnostics[check](store as never, ms);
  expect(diagnostics.onWarning.mock.calls).toMatchObject([[{ ms: 10_000 }], [{ ms: 20_000 }]]);
});

it('keeps a stack that has only frames, also if the error recurs without one', () => {
  const [diagnostics, stack] = [new Diagnostics(), '\n    at charge'];
  for (const thrown of [Object.assign(new Error('x'), { stack }), 'x'])
    diagnostics.keepStack('m/k', 'x', thrown);
  expect(diagnostics.stackField('m/k', 'x')).toEqual({ stack });
});

it('a scrape of the metrics examines at most 1,000 retrying instances', () => {
  let failures = 0;
  const store = Object.assign(new InstanceStore(), {
    get: () => ({ activities: [{ failures: ++failures }] }),
  });
  Object.assign(store.index.byCondition.retrying!, { from: () => Array(1_001).fill('m/k') });
  expect(new Diagnostics().statistics(store, 0, 0).failuresMax).toBe(1_000);
});
