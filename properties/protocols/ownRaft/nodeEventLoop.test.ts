import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, promises, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import * as timers from 'node:timers';
import { setInterval as every, scheduler, setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gzip, gzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { FaultWindow } from '../../../sim/faults/fault.js';
import { benign } from '../../../sim/schedule.js';
import { assertRaftAsync } from './assertRaft.js';
import { Raft } from './exampleRaft.fixture.js';
import type { AsyncRaftHost, AsyncRaftPeer, RaftHost } from './raftPeer.js';

/** References that a module takes when it loads. */
const early = {
  clearTimeout,
  clearImmediate,
  queueMicrotask,
  random: Math.random,
  setTimeout,
  setInterval,
  sleep: promisify(setTimeout),
  stat: promises.stat,
  readFileSync,
  writeFileSync,
};

type Program = (host: AsyncRaftHost) => unknown;

/** Server 0 runs `program`, and server 1 only responds. Both start at 10 ms. */
function optionsOf(
  program: Program,
  windows: FaultWindow[] = [],
  receive: AsyncRaftPeer['receive'] = () => 'pong',
) {
  const make = (host: any) => {
    if (host.me === 0) program(host);
    return { getState: () => ({ term: 0, isLeader: false }), receive };
  };
  return { make, replay: { schedule: { ...benign(2, 5_000), windows }, seed: 1 } };
}

/** Returns the result and the virtual duration of each start of `program` that has finished. */
async function resultsOf(
  program: Program,
  windows?: FaultWindow[],
  receive?: AsyncRaftPeer['receive'],
) {
  const results: { value: unknown; ms: number }[] = [];
  const timed: Program = async (host) => {
    const startMs = Date.now();
    results.push({ value: await program(host), ms: Date.now() - startMs });
  };
  await assertRaftAsync(optionsOf(timed, windows, receive));
  return results;
}

const crash = (server: number): FaultWindow => ({
  at: 50,
  dur: 10,
  fault: { kind: 'crash', server },
});
const fail = (): never => {
  throw new Error('boom');
};

describe('an async server', () => {
  it.each<Program>([
    () => sleep(900),
    () => early.sleep(900),
    () => promisify(setTimeout)(900),
    () => scheduler.yield().then(() => scheduler.wait(900)),
    () => Promise.race([sleep(2_000), once(AbortSignal.timeout(900), 'abort')]),
    () => sleep(2_000, 0, { signal: AbortSignal.timeout(900) }).catch(() => {}),
    () =>
      new Promise((resolve) => {
        const timer = early.setTimeout(resolve, 500);
        setTimeout(() => timer.refresh(), 400);
        clearInterval(early.setInterval(resolve, 5));
        timers.clearTimeout(setTimeout(resolve, 5));
      }),
    () => {
      early.clearTimeout(setTimeout(fail, 5));
      early.clearImmediate(setImmediate(fail));
      clearTimeout(Number(setTimeout(fail, 5)));
      return setTimeout(() => {}, 5).hasRef() && sleep(900);
    },
    async () => {
      let count = 0;
      for await (const _ of every(300)) if (++count === 3) break;
    },
  ])('waits in virtual time (%#)', async (program) => {
    expect(await resultsOf(program)).toMatchObject([{ ms: 900 }]);
  });

  it("runs ticks, jobs and timers in Node's order", async () => {
    const order: number[] = [];
    await resultsOf(() => {
      setTimeout(() => order.push(5), 0);
      setImmediate(() => order.push(4));
      queueMicrotask(() => order.push(2));
      void Promise.resolve().then(() => order.push(3));
      process.nextTick(() => order.push(1));
    });
    expect(order).toEqual([1, 2, 3, 4, 5]);
  });

  it('repeats exactly, also beside another test and under fake timers', async () => {
    const program = async () => {
      await sleep(randomInt(1, 900));
      gzipSync('synchronous work');
      return [
        Math.random(),
        randomUUID(),
        randomBytes(4),
        process.hrtime(),
        process.hrtime.bigint(),
      ];
    };
    const [first, second] = await Promise.all([resultsOf(program), resultsOf(program)]);
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    expect(first).toHaveLength(1);
    expect([second, await resultsOf(program)]).toEqual([first, first]);
  });

  it('does not continue after its crash', async () => {
    let starts = 0;
    const program: Program = async ({ call }) => {
      const start = ++starts;
      return [start, await Promise.race([sleep(200), call(1, { type: 'Ping', start })])];
    };
    const results = await resultsOf(program, [crash(0)], ({ start }) => sleep(100, start));
    expect(results).toMatchObject([{ value: [2, 2] }]);
  });

  it.each<Program>([
    () => sleep(5).then(fail),
    () => process.nextTick(fail),
    () => queueMicrotask(fail),
    () => early.queueMicrotask(fail),
    () => early.setTimeout(fail, 5),
    () => AbortSignal.timeout(5).addEventListener('abort', fail),
  ])('fails by an error that it does not handle (%#)', async (program) => {
    await expect(assertRaftAsync(optionsOf(program))).rejects.toThrow(
      /No Exception[^]*by s0.*boom/u,
    );
  });

  it('is told if its runs do not repeat', async () => {
    const make = (host: RaftHost) => sleep(1_000 * early.random()).then(() => new Raft(host));
    await expect(assertRaftAsync({ make, runs: 0, strict: true })).rejects.toThrow(
      'same seed differ',
    );
  });

  const file = `${tmpdir()}/own-raft-${process.pid}.json`;
  it.each<[string, Program]>([
    ['fs.writeFileSync', () => writeFileSync(file, '')],
    ['fs.readFileSync', () => readFileSync(file)],
    ['fs.promises.writeFile', () => promises.writeFile(file, '')],
    ['fs.writeFileSync', () => early.writeFileSync(file, '')],
    ['fs.readFileSync', () => early.readFileSync(file, 'utf8')],
    ['fetch', () => fetch('data:,')],
    ['server.listen', () => createServer().listen(file)],
    ['node:fs', () => early.stat(file)],
    ['node:zlib', () => promisify(gzip)('')],
  ])('is refused for %s, even if it catches the error', async (name, program) => {
    const catching: Program = (host) =>
      sleep(5, host)
        .then(program)
        .catch(() => {});
    await expect(resultsOf(catching)).rejects.toThrow(`${name} is real input or output`);
    expect(existsSync(file)).toBe(false);
  });

  it('leaves the platform and the console to the test runner', async () => {
    const platform = () => [setTimeout, Date, fetch, writeFileSync, Reflect.get(process, 'emit')];
    const before = platform();
    let printed: Promise<unknown> | undefined;
    const log = vi.spyOn(console, 'log').mockImplementation((text) => {
      printed = promises.stat(tmpdir()).then(() => text);
    });
    onTestFinished(() => log.mockRestore());
    const late = vi.fn();
    const options = optionsOf(() => {
      console.log('term %d', 1);
      early.setTimeout(late, 1);
    });
    await assertRaftAsync({ ...options, replay: { schedule: benign(2, 10), seed: 1 } });
    await sleep(2);
    expect([await printed, late.mock.calls, platform()]).toEqual(['term 1', [], before]);
  });
});

describe('a call', () => {
  const ping: Program = ({ call }) => call(1, { type: 'Ping' });
  const always = (fault: FaultWindow['fault']) => ({ at: 0, dur: 5_000, fault });

  it.each([
    [always({ kind: 'slowLink', server: 1, to: 0, extraMs: 4_000 }), 'pong'],
    [always({ kind: 'mute', server: 0 }), undefined],
    [always({ kind: 'mute', server: 1 }), undefined],
    [crash(1), undefined],
  ])('waits for a late response, and fails if none can come (%#)', async (window, value) => {
    expect(await resultsOf(ping, [window], () => sleep(100, 'pong'))).toMatchObject([{ value }]);
  });

  it('blames the handler for a rejection or a missing response', async () => {
    await expect(resultsOf(ping, [], async () => fail())).rejects.toThrow(/by s1.*boom/u);
    await expect(resultsOf(ping, [], async () => {})).rejects.toThrow(
      'no response to a call of Ping',
    );
  });
});
