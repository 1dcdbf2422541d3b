import { describe, expect, it } from 'vitest';
import { isOverloadRefusal } from '../../machines/state/outcome.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { Respond } from '../routing/queryEvaluator.js';
import { AdmissionQueue } from './admissionQueue.js';
import { noTimeoutMs } from './waitingCalls.js';

const [close, urgent] = [98, 99];

/** A leader whose commands take 150 ms each, and whose log is full with two of them. */
function busyLeader() {
  const clock = new ManualClock();
  const server = {
    term: 1,
    isLeader: true,
    lastApplied: 0,
    workMs: 0,
    isReplicationBehind: false,
    lagThrottle: { backlogMsMax: Infinity },
    admitted: { add() {}, delete: (): boolean => false },
    overload: { waiting: 0, refused: 0 },
    stateMachine: {
      shouldDelay: () => false,
      scriptIdOf: (): number | undefined => undefined,
      lookAhead: () => () => true,
      isUrgent: (it: Uint8Array) => it[0] === urgent,
    },
  };
  const [log, pending, failures]: [number[], Respond[], string[]] = [[], [], []];
  const run = ({ sequence }: { sequence: number }, respond: Respond) => {
    if (sequence > 0) log.push(sequence);
    pending.push(respond);
  };
  const queue = new AdmissionQueue(server, clock, run);
  const send = (sequence: number, timeoutMs = 5_000, sessionId = 1, sender = {}) => {
    const request = { sessionId, sequence, firstUnacknowledged: 0, bytes: Uint8Array.of(sequence) };
    const kind = sequence === close ? 'closeSession' : 'command';
    const admitted = queue.submit({ kind, ...request, ...sender }, timeoutMs, (response) => {
      if (response.type === 'done') return;
      failures.push(`${sequence} ${isOverloadRefusal(response) ? 'overloaded' : response.type}`);
    });
    if (admitted) run(request, admitted);
  };
  const drain = () => {
    while (pending.length > 0) {
      server.workMs += 150;
      pending.shift()!({ type: 'done', index: ++server.lastApplied, bytes: new Uint8Array(0) });
      clock.advance(1);
    }
  };
  send(0);
  drain();
  send(0);
  send(0);
  return { clock, server, log, pending, failures, send, drain };
}

/** Sends long scripts at once, after many cheap commands, and runs the leader until it is idle. */
function flood(count: number, costMs: number, timeoutMs: number, cheapScriptId?: number) {
  const { clock, server, pending, failures, send, drain } = busyLeader();
  const finish = () =>
    pending.shift()!({ type: 'done', index: ++server.lastApplied, bytes: new Uint8Array(0) });
  drain();
  server.stateMachine.scriptIdOf = () => cheapScriptId;
  for (let n = 0; n < 2_000; n++) {
    send(0);
    finish();
  }
  server.stateMachine.scriptIdOf = () => 2;
  for (let n = 0; n < count; n++) send(1, timeoutMs, 0);
  const startMs = clock.monotonicMs();
  let loggedMax = 0;
  while (pending.length > 0) {
    loggedMax = Math.max(loggedMax, pending.length);
    server.workMs += costMs;
    clock.advance(costMs);
    finish();
    clock.advance(1);
  }
  return { loggedMax, elapsedMs: clock.monotonicMs() - startMs, failures: [...new Set(failures)] };
}

describe('costly scripts after cheap commands', () => {
  it.each([undefined, 1])('are refused in time in a flood (earlier script: %s)', (earlier) => {
    const { loggedMax, elapsedMs, failures } = flood(2_000, 20, 5_000, earlier);
    expect([loggedMax, failures]).toEqual([21, ['1 overloaded']]);
    expect(elapsedMs).toBeLessThan(5_000);
  });

  it('all run if they have no timeout', () => {
    expect(flood(600, 20, noTimeoutMs)).toMatchObject({ loggedMax: 21, failures: [] });
  });
});

describe('the admission queue', () => {
  it('lets urgent commands pass, and sessions take turns', () => {
    const { log, send, drain } = busyLeader();
    for (const n of [1, 2, 3, urgent]) send(n);
    for (const n of [11, 12]) send(n, 5_000, 2);
    expect(log).toEqual([urgent]);
    drain();
    expect(log).toEqual([urgent, 1, 11, 2, 12, 3]);
  });

  it('refuses a command before its timeout, but none from a server that would retry it', () => {
    const { clock, server, log, failures, send, drain } = busyLeader();
    send(1, Infinity);
    send(2, 1_000);
    clock.advance(950);
    expect([failures, server.overload]).toEqual([['2 overloaded'], { waiting: 1, refused: 1 }]);
    clock.advance(6_000);
    drain();
    expect(log).toEqual([1]);
  });

  it.each([
    [1, 512],
    [100, 1_024],
  ])('with a round trip of %i ms, the log holds %i cheap scripts', (roundTripMs, count) => {
    const { clock, server, log, pending, send, drain } = busyLeader();
    drain();
    server.stateMachine.scriptIdOf = () => 1;
    for (let n = 0; n < 1_000; n++) {
      send(0);
      clock.advance(roundTripMs);
      pending.shift()!({ type: 'done', index: ++server.lastApplied, bytes: new Uint8Array(0) });
    }
    for (let n = 0; n < 1_100; n++) send(1, 5_000, 0);
    expect(log).toHaveLength(count);
    drain();
    expect(log).toHaveLength(1_100);
  });

  it.each(['late refusals', 'cached results'])('learns no cost from %s', (kind) => {
    const { server, log, pending, send, drain } = busyLeader();
    drain();
    server.admitted.delete = () => kind === 'late refusals';
    for (let n = 0; n < 100; n++) {
      send(0);
      const index = kind === 'cached results' ? server.lastApplied - (n % 2) : ++server.lastApplied;
      pending.shift()!({ type: 'done', index, bytes: new Uint8Array(0) });
    }
    for (const n of [1, 2, 3]) send(n);
    expect(log).toEqual([1, 2]);
  });

  it('lets servers take turns, and drops the commands of one that is gone', () => {
    const { log, send, drain } = busyLeader();
    const onGone: (() => void)[] = [];
    const [alive, dead] = [{ link: {} }, { link: {}, whenGone: onGone.push.bind(onGone) }];
    for (const n of [1, 2]) send(n, noTimeoutMs, 0);
    for (const n of [11, 12]) send(n, noTimeoutMs, 0, alive);
    for (const n of [21, 22]) send(n, noTimeoutMs, 0, dead);
    for (const run of onGone) run();
    drain();
    expect(log).toEqual([1, 11, 2, 12]);
  });

  it('closes a session after its waiting commands', () => {
    const { log, send, drain } = busyLeader();
    for (const n of [1, close]) send(n);
    drain();
    expect(log).toEqual([1, close]);
  });

  it('gives a retry the place of its earlier attempt', () => {
    const { log, failures, send, drain } = busyLeader();
    for (const n of [1, 2, 1]) send(n);
    drain();
    expect([log, failures]).toEqual([[1, 2], ['1 overloaded']]);
  });

  it.each([
    ['memory', [1]],
    ['replication', []],
  ])('waits for %s, and has admitted %j after two seconds', (cause, admitted) => {
    const { clock, server, log, send, drain } = busyLeader();
    drain();
    server.stateMachine.shouldDelay = () => cause === 'memory';
    server.isReplicationBehind = cause === 'replication';
    send(1);
    clock.advance(1_990);
    expect(log).toEqual([]);
    clock.advance(10);
    expect(log).toEqual(admitted);
    send(2);
    server.stateMachine.shouldDelay = () => false;
    server.isReplicationBehind = false;
    clock.advance(1);
    expect(log).toEqual([1, 2]);
  });

  it.each(['a rejection', 'a new term', 'a full disk'])(
    'rejects all waiting commands after %s',
    (cause) => {
      const { clock, server, log, pending, failures, send } = busyLeader();
      for (const n of [1, 2]) send(n);
      if (cause === 'a new term') server.term++;
      else if (cause === 'a full disk') Object.assign(server, { diskFullReason: cause });
      else pending.shift()!({ type: 'notDone', reason: 'the disk is full' });
      clock.advance(1);
      expect([log, failures.slice(-2)]).toEqual([[], ['1 notDone', '2 notDone']]);
    },
  );
});

describe('a waiting command', () => {
  it('is not refused for its duplicate if it has no timeout', () => {
    const { log, failures, send, drain } = busyLeader();
    for (const n of [1, 1]) send(n, Infinity);
    drain();
    expect([log, failures]).toEqual([[1, 1], []]);
  });

  it('is checked every 20 ms, and refused with under 100 ms left, which leaves no timer', () => {
    const { clock, failures, send } = busyLeader();
    send(1, 201);
    clock.advance(120);
    expect(failures).toEqual([]);
    clock.advance(1);
    expect([failures, clock.timers]).toEqual([['1 overloaded'], 0]);
  });
});
