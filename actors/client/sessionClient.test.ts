/**
 * Tests the session client against a scripted port, and against a real session table behind a
 * network that loses, delays, duplicates and reorders.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CallOutcome } from '../../machines/client/clientContext.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import { slow } from '../../testSupport/sampling.js';
import { SessionTable } from '../applying/sessions.js';
import type { ForwardAnswer, ForwardRequest } from '../transport/transport.js';
import { SessionClient } from './sessionClient.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** Returns a client whose port records calls for the test to respond to. */
function scriptedClient(settings = {}) {
  const clock = new ManualClock();
  const calls: { request: ForwardRequest; done: (answer: ForwardAnswer) => void }[] = [];
  const port = {
    request: (sent: ForwardRequest, done: (answer: ForwardAnswer) => void) =>
      void calls.push({ request: sent, done }),
  };
  const client = new SessionClient({ port, clock, settings });
  const outcomes: string[] = [];
  const submit = (kind: 'command' | 'query', content: string, timeoutMs = 1_000) =>
    client.submit(kind, bytes(content), timeoutMs, (outcome) =>
      outcomes.push(`${content}: ${describeOutcome(outcome)}`),
    );
  return { clock, calls, client, outcomes, ask: submit };
}

function describeOutcome(outcome: CallOutcome): string {
  if (outcome.type === 'done') return `done ${text(outcome.bytes)}`;
  if (outcome.type === 'threw') return `threw ${outcome.message}`;
  return `${outcome.type} ${outcome.cause}`;
}

const done = (index: number, content = ''): ForwardAnswer => ({
  type: 'done',
  index,
  bytes: bytes(content),
});

describe('SessionClient', () => {
  it('sends requests through its port, and reports their outcomes', () => {
    const { calls, outcomes, ask: submit } = scriptedClient();
    submit('command', 'a');
    submit('query', 'b');
    calls[0]!.done(done(7));
    expect(calls.map(({ request: sent }) => [sent.kind, sent.sessionId, text(sent.bytes)])).toEqual(
      [
        ['openSession', 0, ''],
        ['query', 0, 'b'],
        ['command', 7, 'a'],
      ],
    );
    calls[2]!.done(done(8, 'A'));
    calls[1]!.done({ type: 'threw', message: 'no' });
    expect(outcomes).toEqual(['a: done A', 'b: threw no']);
  });

  it('reports an outcome once, even if the port responds twice', () => {
    const { calls, outcomes, ask: submit } = scriptedClient();
    submit('query', 'a');
    for (const content of ['1', '2']) calls[0]!.done(done(7, content));
    expect(outcomes).toEqual(['a: done 1']);
  });

  it('retries after a backoff, and fails at the deadline', () => {
    const { clock, calls, outcomes, ask: submit } = scriptedClient({ retryMinMs: 20 });
    submit('query', 'a', 100);
    calls[0]!.done({ type: 'unknown', reason: 'lost' });
    clock.advance(20);
    expect(calls).toHaveLength(2);
    clock.advance(79);
    expect(outcomes).toEqual([]);
    clock.advance(1);
    expect(outcomes).toEqual(['a: notDone timeout']);
  });

  it('uses one timer, and none after stopping', () => {
    const { clock, client, ask: submit } = scriptedClient();
    for (let count = 0; count < 10; count++) submit('query', 'a', 1_000 - count);
    expect(clock.timers).toBe(1);
    client.stop(() => {});
    expect(clock.timers).toBe(0);
  });

  it('handles submissions from callbacks, and synchronous responses', () => {
    const clock = new ManualClock();
    const seen: string[] = [];
    const port = {
      request: (sent: ForwardRequest, answer: (answer: ForwardAnswer) => void) => {
        seen.push(`${sent.kind} ${sent.sequence}`);
        answer(done(7));
      },
    };
    const client = new SessionClient({ port, clock });
    client.submit('command', bytes('a'), 100, () => {
      seen.push('answered');
      client.submit('command', bytes('b'), 100, () => seen.push('answered'));
      seen.push('asked');
    });
    expect(seen).toEqual([
      'openSession 0',
      'command 1',
      'answered',
      'asked',
      'command 2',
      'answered',
    ]);
  });

  it('settles an aborted request', () => {
    const { client, outcomes, ask: submit } = scriptedClient();
    client.abort(submit('command', 'a'));
    expect(outcomes).toEqual(['a: notDone aborted']);
  });

  it('calls every stop callback once its session is closed', () => {
    const { calls, client, outcomes, ask: submit } = scriptedClient();
    submit('command', 'a');
    calls[0]!.done(done(7));
    let stopped = 0;
    for (let count = 0; count < 2; count++) client.stop(() => stopped++);
    expect([outcomes, stopped]).toEqual([['a: unknown stopped'], 0]);
    expect(calls.at(-1)!.request).toMatchObject({ kind: 'closeSession', sessionId: 7 });
    calls.at(-1)!.done(done(9));
    expect(stopped).toBe(2);
    client.stop(() => stopped++);
    expect(stopped).toBe(3);
  });
});

/** What the network does to one call. Times are in ms. */
interface NetworkBehavior {
  readonly requestDelayMs: number;
  readonly responseDelayMs: number;
  /** Delay of a duplicate, if there is one. */
  readonly duplicateAfterMs: number | undefined;
  /** A failure that is reported before, or instead of, the real response. */
  readonly failure: 'none' | 'unknown' | 'silence' | 'notDone';
}

const behaviors: fc.Arbitrary<readonly NetworkBehavior[]> = fc.array(
  fc.record<NetworkBehavior>({
    requestDelayMs: fc.nat(90),
    responseDelayMs: fc.nat(90),
    duplicateAfterMs: fc.option(fc.nat(200), { nil: undefined, freq: 3 }),
    failure: fc.constantFrom('none', 'none', 'none', 'unknown', 'silence', 'notDone'),
  }),
  { minLength: 1, maxLength: 40, size: 'max' },
);

interface PlannedRequest {
  readonly afterMs: number;
  readonly kind: 'command' | 'query';
  readonly timeoutMs: number;
  readonly abortAfterMs: number | undefined;
}

const load: fc.Arbitrary<readonly PlannedRequest[]> = fc.array(
  fc.record<PlannedRequest>({
    afterMs: fc.nat(40),
    kind: fc.constantFrom('command', 'command', 'command', 'query'),
    timeoutMs: fc.integer({ min: 1, max: 900 }),
    abortAfterMs: fc.option(fc.nat(200), { nil: undefined, freq: 9 }),
  }),
  { minLength: 1, maxLength: 40, size: 'max' },
);

/**
 * A model of a whole cluster: a session table that applies entries on arrival, behind a network
 * that cycles through the given behaviours.
 */
class FaultyCluster {
  readonly clock: ManualClock;
  readonly #behaviors: readonly NetworkBehavior[];
  readonly #sessions = new SessionTable([], { sessionsMax: 2, sessionExpiryMs: 400 });
  #calls = 0;
  #index = 0;
  /** The payload of each applied command, once per application. */
  readonly applied: string[] = [];

  constructor(clock: ManualClock, callBehaviors: readonly NetworkBehavior[]) {
    this.clock = clock;
    this.#behaviors = callBehaviors;
  }

  request(sent: ForwardRequest, answer: (answer: ForwardAnswer) => void): void {
    const behavior = this.#behaviors[this.#calls++ % this.#behaviors.length]!;
    const {
      requestDelayMs: thereMs,
      responseDelayMs: backMs,
      duplicateAfterMs: copyAfterMs,
      failure: lie,
    } = behavior;
    if (lie === 'unknown') this.#after(backMs, () => answer({ type: 'unknown', reason: 'lost' }));
    // `notDone` must be true, so neither the call nor a duplicate is delivered.
    if (lie === 'notDone')
      return this.#after(backMs, () => answer({ type: 'notDone', reason: 'no leader' }));
    const arrive = () => {
      const response = this.#respondTo(sent);
      if (lie !== 'silence') this.#after(backMs, () => answer(response));
    };
    this.#after(thereMs, arrive);
    if (copyAfterMs !== undefined) this.#after(thereMs + copyAfterMs, arrive);
  }

  /** Opens another client's session, which may evict this client's. */
  openOtherSession(): void {
    this.#sessions.open({ index: ++this.#index, stampMs: this.clock.wallMs() });
  }

  #after(ms: number, run: () => void): void {
    this.clock.schedule(ms, run);
  }

  #respondTo({ kind, bytes: content, ...call }: ForwardRequest): ForwardAnswer {
    if (kind === 'query') return done(this.#index, 'looked');
    const entry = { ...call, index: ++this.#index, stampMs: this.clock.wallMs() };
    if (kind === 'openSession') this.#sessions.open(entry);
    if (kind === 'closeSession') this.#sessions.close(entry);
    if (kind !== 'command') return done(entry.index);
    const decision = this.#sessions.admit(entry);
    switch (decision.type) {
      case 'fresh':
        this.applied.push(text(content));
        this.#sessions.cacheResult(entry, { threw: false, bytes: content });
        return { type: 'done', index: entry.index, bytes: content };
      case 'answered':
        return { type: 'done', index: decision.answer.index, bytes: decision.answer.bytes };
      case 'tooFar':
        return { type: 'notDone', reason: decision.type };
      case 'forgotten':
        return { type: 'unknown', reason: decision.type };
      default:
        return { type: 'expired', reason: decision.type };
    }
  }
}

describe('SessionClient with a session table and a faulty network', () => {
  it('applies each command at most once, and reports true outcomes', slow, async () => {
    const seen = new Map<string, number>();
    const check = (
      callBehaviors: readonly NetworkBehavior[],
      planned: readonly PlannedRequest[],
      otherSessionEvery: number,
    ) => {
      const clock = new ManualClock();
      const cluster = new FaultyCluster(clock, callBehaviors);
      const settings = { requestsInFlightMax: 8, patienceMs: 150, retryMinMs: 10, retryMaxMs: 80 };
      const client = new SessionClient({ port: cluster, clock, settings });
      const outcomes = new Map<string, CallOutcome>();
      for (const [index, { afterMs, kind, timeoutMs, abortAfterMs }] of planned.entries()) {
        clock.advance(afterMs);
        if (index % otherSessionEvery === otherSessionEvery - 1) cluster.openOtherSession();
        const content = `${kind} ${index}`;
        const requestId = client.submit(kind, bytes(content), timeoutMs, (outcome) => {
          expect(outcomes.has(content)).toBe(false);
          outcomes.set(content, outcome);
        });
        if (abortAfterMs !== undefined) clock.schedule(abortAfterMs, () => client.abort(requestId));
      }
      clock.advance(2_000);
      let hasStopped = false;
      client.stop(() => {
        hasStopped = true;
      });
      clock.advance(2_000);
      expect(hasStopped).toBe(true);
      expect(outcomes.size).toBe(planned.length);
      expect(new Set(cluster.applied).size).toBe(cluster.applied.length);
      const applied = new Set(cluster.applied);
      for (const [content, outcome] of outcomes) {
        const summary = describeOutcome(outcome).replace(/ (command|query) \d+$/u, '');
        seen.set(summary, (seen.get(summary) ?? 0) + 1);
        if (content.startsWith('query')) continue;
        if (outcome.type === 'done') expect(text(outcome.bytes)).toBe(content);
        if (outcome.type === 'done') expect(applied.has(content)).toBe(true);
        if (outcome.type === 'notDone') expect(applied.has(content)).toBe(false);
      }
    };
    const otherSessionEvery = fc.constantFrom(3, 1_000, 1_000);
    await fc.assert(fc.property(behaviors, load, otherSessionEvery, check), {
      seed: 1,
      numRuns: 150,
    });
    expect([...seen.keys()].sort()).toEqual([
      'done',
      'done looked',
      'notDone aborted',
      'notDone overloaded',
      'notDone timeout',
      'unknown aborted',
      'unknown sessionExpired',
      'unknown timeout',
    ]);
  });
});

it.each([
  ['waits', 'timeout', 14_000],
  ['fails', 'timeout', 5_000],
])(
  'a restarting command that %s beside 9 s of results ends by %s at %i ms',
  (kind, cause, endMs) => {
    const { clock, calls, client, ask } = scriptedClient();
    const ends: unknown[] = [];
    const onEnd = (outcome: object) => ends.push([Object(outcome).cause, clock.monotonicMs()]);
    client.submit('command', new Uint8Array(0), 5_000, onEnd, { restartsTimeout: true });
    calls.shift()!.done(done(7));
    for (let ms = 0; ms < 15_000; ms += 20, clock.advance(20)) {
      if (ms % 1_000 === 0 && ms <= 9_000) ask('command', 'other', 5_000);
      for (const call of calls.splice(0))
        if (call.request.bytes.length > 0) call.done(done(8));
        else if (kind === 'fails') call.done({ type: 'unknown', reason: 'too long' });
    }
    expect(ends).toEqual([[cause, endMs]]);
  },
);

it('refuses a queued command whose time is nearly up, and sends a more patient one', () => {
  const { clock, calls, outcomes, ask } = scriptedClient({ requestsInFlightMax: 1 });
  for (const timeoutMs of [5_000, 1_000, 2_000]) ask('command', `${timeoutMs}`, timeoutMs);
  calls[0]!.done(done(7));
  clock.advance(900);
  calls[1]!.done(done(8));
  expect(calls.slice(1).map(({ request }) => text(request.bytes))).toEqual(['5000', '2000']);
  expect(outcomes.at(-1)).toContain('notDone overloaded');
});

it.each([
  [99, 1],
  [100, 900],
])('after %i ms of an admission timeout of 100, the leader gets %i ms', (waitedMs, timeoutMs) => {
  const { clock, calls, client } = scriptedClient();
  client.submit('command', bytes('a'), 1_000, () => {}, { admissionTimeoutMs: 100 });
  clock.advance(waitedMs);
  calls[0]!.done(done(7));
  expect(calls[1]!.request.timeoutMs).toBe(timeoutMs);
});

it('warns its port before a retry, but not before a first attempt', () => {
  const [clock, seen] = [new ManualClock(), [] as string[]];
  const port = { request: () => seen.push('request'), beforeRetry: () => seen.push('warning') };
  const client = new SessionClient({ port, clock, settings: { patienceMs: 100 } });
  client.submit('query', bytes('a'), 1_000, () => {});
  clock.advance(100);
  expect(seen).toEqual(['request', 'warning', 'request']);
});

it('sets one timer for calls with the same deadline', () => {
  const { clock, ask } = scriptedClient();
  for (const query of ['a', 'b']) ask('query', query);
  expect(clock.scheduled).toBe(1);
});
