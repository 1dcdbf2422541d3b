import { describe, expect, it } from 'vitest';
import type { Message } from '../../machines/state/messages.js';
import { appendEntries, vote } from '../../testSupport/charts/script.js';
import { networkFaultHarness } from '../../testSupport/harnesses/networkFaultHarness.js';
import { Network } from '../network/network.js';
import { VirtualClock } from '../time/virtualClock.js';
import type { Fault } from './fault.js';
import { corruptedCopy } from './networkFaults.js';

const ids = ['s1', 's2', 's3'];

interface Arrival {
  readonly to: number;
  readonly term: number;
  readonly at: number;
}

/** Creates a network of three servers, and records every arrival. */
function startNetwork() {
  const clock = new VirtualClock();
  const { weather, begin, mattered } = networkFaultHarness(clock);
  const network = new Network(clock, 1, weather, ids, []);
  const arrived: Arrival[] = [];
  const open = (server: number) => {
    const transport = network.transport(server);
    transport.messages$.subscribe(({ term }) =>
      arrived.push({ to: server, term, at: clock.nowMs }),
    );
    transport.open({} as never, () => {});
    return transport;
  };
  const transports = ids.map((_, server) => open(server));
  const send = (to: number, message: Message) => transports[0]!.send(ids[to]!, 0, message);
  /** Sends one vote per ms from the first server, numbered by their terms. */
  const sendMany = (to: number, count: number) => {
    for (let term = 1; term <= count; term++)
      clock.schedule(term, () => send(to, vote({ from: 's1', term, granted: true })));
  };
  const run = (untilMs = 100_000) => {
    clock.runUntil(untilMs);
    return arrived;
  };
  const terms = (to = 1) => arrived.filter((arrival) => arrival.to === to).map(({ term }) => term);
  return { clock, begin, mattered, send, sendMany, run, terms, arrived, open };
}

const oneToHundred = Array.from({ length: 100 }, (_, n) => n + 1);

/** Returns the latency of each message. Its term is the time at which it was sent. */
function latencies(arrived: readonly Arrival[], to = 1): number[] {
  return arrived.filter((arrival) => arrival.to === to).map(({ at, term }) => at - term);
}

describe('loss of one type', () => {
  it('drops only messages of that type', () => {
    const { begin, send, run, mattered, arrived } = startNetwork();
    begin({ kind: 'lossOf', type: 'AppendEntriesRequest', percent: 100 });
    send(1, vote({ from: 's1', term: 1, granted: true }));
    expect([run(50).length, mattered()]).toEqual([1, 0]);
    send(1, appendEntries({ from: 's1', term: 2, terms: [2] }));
    run();
    expect([arrived.length, mattered()]).toEqual([1, 1]);
  });
});

describe('a replay', () => {
  it('delivers a message again much later, even to a restarted process', () => {
    const { begin, sendMany, run, terms, mattered, open, arrived } = startNetwork();
    const heal = begin({ kind: 'replay', percent: 50, maxMs: 2_000 });
    sendMany(1, 100);
    run(102);
    heal();
    const before = terms().length;
    open(1);
    run();
    const replayed = arrived.slice(before);
    expect(before).toBeGreaterThanOrEqual(100);
    expect(mattered()).toBe(terms().length - 100);
    expect(replayed.length).toBeGreaterThan(30);
    expect(Math.max(...replayed.map(({ at }) => at))).toBeGreaterThan(1_000);
  });

  it('matters only if the duplicate is delivered', () => {
    const { clock, begin, sendMany, run, mattered, open } = startNetwork();
    begin({ kind: 'replay', percent: 100, maxMs: 50 });
    sendMany(1, 1);
    clock.schedule(2.99, () => open(1).close(() => {}));
    run();
    expect(mattered()).toBe(0);
  });
});

describe('corruption', () => {
  it('drops the damaged messages instead of delivering wrong ones', () => {
    const { begin, sendMany, run, terms, mattered } = startNetwork();
    begin({ kind: 'corruption', percent: 40 });
    sendMany(1, 100);
    run();
    expect(terms().length).toBeLessThan(80);
    expect(mattered()).toBe(100 - terms().length);
    expect(oneToHundred).toEqual(expect.arrayContaining(terms()));
  });

  it('flips one bit or truncates the message', () => {
    const bytes = Uint8Array.from({ length: 20 }, (_, n) => n);
    for (let drawn = 0; drawn < 1_000; drawn++) {
      const copy = corruptedCopy(bytes, drawn);
      if (copy.length < 20) expect(copy).toEqual(bytes.slice(0, copy.length));
      else expect(copy.reduce((bits, byte, n) => bits + bitCount(byte ^ n), 0)).toBe(1);
    }
  });
});

function bitCount(byte: number): number {
  return byte.toString(2).replaceAll('0', '').length;
}

describe('a slow link', () => {
  it('delays one direction between two servers', () => {
    const { begin, sendMany, run, arrived, mattered } = startNetwork();
    begin({ kind: 'slowLink', server: 0, to: 4, extraMs: 50 }, 0);
    sendMany(2, 10);
    run(1_000);
    expect(mattered()).toBe(0);
    const before = arrived.length;
    sendMany(1, 10);
    run();
    expect(mattered()).toBe(10);
    for (const ms of latencies(arrived.slice(before))) expect(ms).toBeGreaterThan(1_050);
    for (const ms of latencies(arrived, 2)) expect(ms).toBeLessThan(2);
  });
});

describe('latency', () => {
  it('has a mean, and a long tail', () => {
    const { begin, sendMany, run } = startNetwork();
    begin({ kind: 'latency', meanMs: 40 });
    sendMany(1, 4_000);
    const extra = latencies(run()).map((ms) => Math.floor(ms - 1));
    const mean = extra.reduce((sum, ms) => sum + ms) / extra.length;
    expect(Math.abs(mean - 40)).toBeLessThan(5);
    expect(extra.filter((ms) => ms < 40).length).toBeGreaterThan(extra.length / 2);
    expect(Math.max(...extra)).toBeGreaterThan(120);
  });
});

describe('a throttle', () => {
  it('limits the messages on each link per 100 ms', () => {
    const { begin, sendMany, run, terms, mattered } = startNetwork();
    begin({ kind: 'throttle', messages: 3 });
    sendMany(1, 199);
    sendMany(2, 2);
    run();
    expect(terms().sort((a, b) => a - b)).toEqual([1, 2, 3, 100, 101, 102]);
    expect(terms(2).sort((a, b) => a - b)).toEqual([1, 2]);
    expect(mattered()).toBe(193);
  });
});

describe('a clog', () => {
  it('holds back the messages to a server, and releases them all at once', () => {
    const { begin, sendMany, run, arrived, terms } = startNetwork();
    const heal = begin({ kind: 'clog', server: 1 }, 1);
    sendMany(1, 10);
    sendMany(2, 10);
    run(500);
    expect([terms().length, terms(2).length]).toEqual([0, 10]);
    heal();
    run(500);
    expect(terms().sort((a, b) => a - b)).toEqual(oneToHundred.slice(0, 10));
    expect(new Set(arrived.filter(({ to }) => to === 1).map(({ at }) => at))).toEqual(
      new Set([500]),
    );
  });

  it('lasts until the last of two overlapping clogs heals', () => {
    const { begin, sendMany, run, terms } = startNetwork();
    const heals = [1, 1].map(() => begin({ kind: 'clog', server: 1 }, 1));
    sendMany(1, 10);
    run(100);
    heals[0]!();
    run(200);
    expect(terms()).toEqual([]);
    heals[1]!();
    run(200);
    expect(terms()).toHaveLength(10);
  });
});

describe('any fault of the network', () => {
  const networkFaults: readonly Fault[] = [
    { kind: 'lossOf', type: 'RequestVoteResponse', percent: 100 },
    { kind: 'corruption', percent: 100 },
    { kind: 'latency', meanMs: 100 },
    { kind: 'throttle', messages: 0 },
    { kind: 'slowLink', server: 0, to: 1, extraMs: 100 },
    { kind: 'clog', server: 1 },
  ];

  for (const fault of networkFaults) {
    it(`has no effect after it has healed: ${fault.kind}`, () => {
      const { begin, sendMany, run, mattered, arrived } = startNetwork();
      begin(fault, fault.kind === 'clog' ? 1 : 0)();
      sendMany(1, 10);
      expect(Math.max(...latencies(run()))).toBeLessThan(2);
      expect([arrived.length, mattered()]).toEqual([10, 0]);
    });
  }
});

/** Returns, for each server, the servers that can reach it under this fault, including itself. */
function reachability(servers: number, fault: Fault, server?: number): number[][] {
  const { weather, begin } = networkFaultHarness(new VirtualClock(), 1, servers);
  begin(fault, server);
  const numbers = Array.from({ length: servers }, (_, number) => number);
  return numbers.map((to) => numbers.filter((from) => from === to || weather.reaches(from, to)));
}

describe('a bridge', () => {
  it('connects to both halves, which cannot reach each other', () => {
    expect(reachability(5, { kind: 'bridge', server: 0 }, 0)).toEqual([
      [0, 1, 2, 3, 4],
      [0, 1, 2],
      [0, 1, 2],
      [0, 3, 4],
      [0, 3, 4],
    ]);
    expect(reachability(3, { kind: 'bridge', server: 1 }, 1)).toEqual([
      [0, 1],
      [0, 1, 2],
      [1, 2],
    ]);
  });
});

describe('a ring', () => {
  it('connects each server to a different majority', () => {
    for (const servers of [3, 4, 5, 6, 7]) {
      const reachable = reachability(servers, { kind: 'ring' });
      for (const peers of reachable) expect(2 * peers.length).toBeGreaterThan(servers);
      expect(new Set(reachable.map(String)).size).toBe(servers);
    }
  });

  it('cuts nothing between two servers', () => {
    expect(reachability(2, { kind: 'ring' })).toEqual([
      [0, 1],
      [0, 1],
    ]);
  });
});

describe('a server that flaps', () => {
  it('is alternately isolated and connected, and counts as unreliable throughout', () => {
    const clock = new VirtualClock();
    const { weather, begin, mattered } = networkFaultHarness(clock);
    clock.runUntil(7);
    const heal = begin({ kind: 'flap', server: 1, everyMs: 10 }, 1);
    const seen: boolean[] = [];
    for (const ms of [7, 16, 17, 26, 27]) {
      clock.runUntil(ms);
      expect([weather.reaches(0, 1), weather.stops(0, 2)]).toEqual([false, false]);
      seen.push(weather.stops(0, 1));
    }
    expect(seen).toEqual([true, true, false, false, true]);
    expect(mattered()).toBe(3);
    heal();
    expect([weather.stops(0, 1), weather.reaches(0, 1)]).toEqual([false, true]);
  });
});
