import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import {
  encodeWords,
  type TestClient,
  testFrontEnd,
} from '../../kv/testSupport/testClient.fixture.js';
import type { CommandPort, PortOutcome } from './commandPort.js';
import type { RedisLimits } from './limits.js';

interface Call {
  readonly isWrite: boolean;
  /** Applies the call, if it has not been applied yet, and completes it. */
  finish(): void;
  /** Completes the call with this failure instead. */
  fail(type: 'notDone' | 'unknown'): void;
}

/**
 * A port whose calls the test completes, in any order. As in a log, writes take effect in call
 * order, at the latest when a later write does. A read sees the state at the time it is completed.
 */
function manualPort() {
  const local = localPort();
  const calls: Call[] = [];
  const log: (() => void)[] = [];
  const addPendingCall = (
    isWrite: boolean,
    run: () => void,
    done: (outcome: PortOutcome) => void,
  ) => {
    const settle = (complete: () => void) => {
      calls.splice(calls.indexOf(call), 1);
      complete();
    };
    const call: Call = {
      isWrite,
      finish: () => settle(run),
      fail: (type) => settle(() => done({ type, reason: 'a test' })),
    };
    calls.push(call);
  };
  const port: CommandPort = {
    execute(command, done) {
      let outcome: PortOutcome | undefined;
      const apply = () => {
        if (outcome !== undefined) return;
        local.execute(command, (done) => {
          outcome = done;
        });
      };
      const position = log.push(apply);
      const run = () => {
        for (const earlier of log.slice(0, position)) earlier();
        done(outcome!);
      };
      addPendingCall(true, run, done);
    },
    query: (query, done) => addPendingCall(false, () => local.query(query, done), done),
    status: () => local.status(),
    wallMs: () => local.nowMs,
  };
  return { port, calls };
}

function setUp(limits: Partial<RedisLimits> = {}) {
  const { port, calls } = manualPort();
  const { connect } = testFrontEnd(port, { limits });
  return { calls, client: connect() };
}

const get = encodeWords(['GET', 'a']);
/** A read too long to go through the log, so it waits for earlier writes. */
const longGet = encodeWords(['GET', 'x'.repeat(5_000)]);
const set = (value: string) => encodeWords(['SET', 'a', value]);
const kinds = (calls: readonly Call[]) =>
  calls.map((call) => (call.isWrite ? 'write' : 'read')).join(' ');

/** Returns the pending call at `index`. */
function pendingCall(calls: readonly Call[], index: number): Call {
  const found = calls.at(index);
  if (found === undefined) throw new Error(`only ${calls.length} calls are pending`);
  return found;
}

/** Completes all pending calls, choosing each by the next number in `order`. */
function finishAll(client: TestClient, calls: readonly Call[], order: readonly number[]): string {
  let replies = '';
  for (let n = 0; ; n++) {
    if (calls.length === 0 || n % 3 === 0) replies += client.tick();
    if (calls.length === 0) return replies;
    pendingCall(calls, (order[n % order.length] ?? 0) % calls.length).finish();
  }
}

describe('a connection', () => {
  it(
    'replies as if commands ran sequentially, whatever order the port completes them in',
    slow,
    async () => {
      const key = fc.constantFrom('a', 'b');
      const command = fc.oneof(
        fc.tuple(fc.constant('SET'), key, fc.constantFrom('x', 'yy')),
        fc.tuple(fc.constant('APPEND'), key, fc.constantFrom('1', '22')),
        fc.tuple(fc.constantFrom('GET', 'STRLEN', 'EXISTS', 'DEL', 'FOO'), key),
        fc.tuple(fc.constant('MGET'), key, key),
        fc.constantFrom(['PING'], ['ECHO', 'e'], ['HELLO', '3'], ['RESET'], ['CLIENT', 'ID']),
        fc.constantFrom(['CLIENT', 'REPLY', 'SKIP'], ['CLIENT', 'REPLY', 'ON']),
      );
      const commands = fc.array(command, { maxLength: 40, size: 'max' });
      const numbers = fc.array(fc.nat(1000), { minLength: 1, maxLength: 60, size: 'max' });
      const limits = fc.constantFrom({}, { unansweredMax: 3 }, { unansweredBytesMax: 30 });
      await fc.assert(
        fc.property(commands, numbers, limits, (requests, order, chosenLimits) => {
          const sequential = testFrontEnd(localPort()).connect();
          const expected = requests.map((words) => sequential.send(...words)).join('');
          const { calls, client } = setUp(chosenLimits);
          client.connection.push(new TextEncoder().encode(requests.map(encodeWords).join('')));
          expect(finishAll(client, calls, order)).toBe(expected);
          expect(client.isPaused).toBe(false);
        }),
        { seed: 1, numRuns: 400 },
      );
    },
  );

  it('sends reads along with earlier writes, and makes a write wait for earlier reads', () => {
    const { client, calls } = setUp();
    client.sendRaw(get + get + set('1') + get + set('2') + get);
    expect(kinds(calls)).toBe('read read');
    pendingCall(calls, 1).finish();
    expect(kinds(calls)).toBe('read');
    pendingCall(calls, 0).finish();
    // Reads behind a write become log entries, so the log preserves their order.
    expect(kinds(calls)).toBe('write write write write');
    pendingCall(calls, 3).finish();
    expect(client.tick()).toBe('$-1\r\n$-1\r\n');
    while (calls.length > 0) pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n$1\r\n1\r\n+OK\r\n$1\r\n2\r\n');
  });

  it('makes long reads and long runs of reads wait for earlier writes', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + get.repeat(20));
    expect(calls.length).toBe(1 + 16);
    while (kinds(calls).includes('write')) pendingCall(calls, 0).finish();
    expect(kinds(calls)).toBe('read read read read');
    while (calls.length > 0) pendingCall(calls, 0).finish();
    client.tick();
    client.sendRaw(set('1') + longGet + get);
    expect(kinds(calls)).toBe('write');
    pendingCall(calls, 0).finish();
    expect(kinds(calls)).toBe('read read');
  });

  it('replies with the reason if a command was not executed, and continues', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + set('2') + get);
    pendingCall(calls, 0).fail('notDone');
    pendingCall(calls, 0).finish();
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe(
      '-CLUSTERDOWN The cluster is unavailable just now; nothing was done, try again (a test)\r\n' +
        '+OK\r\n$1\r\n2\r\n',
    );
    expect(client.isClosed).toBe(false);
  });

  it('reports the unknown outcome of a write in its place, and keeps the connection', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + set('2') + set('3'));
    pendingCall(calls, 1).fail('unknown');
    pendingCall(calls, 1).finish();
    expect(client.tick()).toBe('');
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe(
      '+OK\r\n-UNKNOWN The command may have taken effect, or may still do so (a test)\r\n+OK\r\n',
    );
    expect(client.sendRaw(encodeWords(['PING']))).toBe('+PONG\r\n');
  });

  it('submits the requests that have waited for a write with an unknown outcome', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + longGet);
    pendingCall(calls, 0).fail('unknown');
    pendingCall(calls, 0).finish();
    expect(client.tick()).toMatch(/^-UNKNOWN .*\r\n\$-1\r\n$/u);
  });

  it('reports a read with an unknown outcome as not executed', () => {
    const { client, calls } = setUp();
    client.sendRaw(get);
    pendingCall(calls, 0).fail('unknown');
    expect(client.tick()).toMatch(/^-CLUSTERDOWN .*nothing was done/);
    expect(client.isClosed).toBe(false);
  });

  it('queues replies to local commands, each in the protocol version of its request', () => {
    const { client, calls } = setUp();
    client.sendRaw(get + encodeWords(['HELLO', '3']) + get + encodeWords(['PING']));
    expect(client.tick()).toBe('');
    pendingCall(calls, 1).finish();
    pendingCall(calls, 0).finish();
    expect(client.tick()).toMatch(/^\$-1\r\n%7\r\n.*\r\n_\r\n\+PONG\r\n$/s);
  });

  it('stops reading at the limit of pending commands', () => {
    const { client, calls } = setUp({ unansweredMax: 3 });
    client.sendRaw(set('1').repeat(5));
    expect(calls.length).toBe(3);
    expect(client.isPaused).toBe(true);
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n');
    expect(calls.length).toBe(3);
    expect(client.isPaused).toBe(true);
    pendingCall(calls, 0).finish();
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n+OK\r\n');
    expect(calls.length).toBe(2);
    expect(client.isPaused).toBe(false);
  });

  it('divides the pending commands among deep pipelines, until these close', () => {
    let count = 0;
    const { connect } = testFrontEnd({
      ...localPort(),
      execute: () => {
        count++;
      },
    });
    const flood = (length: number) => {
      const client = connect();
      count = 0;
      client.sendRaw(set('1').repeat(length));
      return client;
    };
    const clients = Array.from({ length: 128 }, (_, n) => flood(n % 2 === 0 ? 16 : 1));
    expect([flood(300).isPaused, count]).toEqual([true, 256]);
    for (const { connection } of clients) connection.onClose();
    expect([flood(300).isPaused, count]).toEqual([false, 300]);
  });

  it('stops reading at the limit of pending bytes', () => {
    const { client, calls } = setUp({ unansweredBytesMax: 1000 });
    client.sendRaw(set('x'.repeat(600)).repeat(4));
    expect(calls.length).toBe(2);
    expect(client.isPaused).toBe(true);
  });

  it('counts queued replies towards the limit of pending bytes', () => {
    const { client, calls } = setUp({ unansweredBytesMax: 1000 });
    client.sendRaw(set('x'.repeat(600)));
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n');
    client.sendRaw(get + get);
    pendingCall(calls, 1).finish();
    client.sendRaw(get);
    expect(calls.length).toBe(2);
    expect(client.isPaused).toBe(false);
    pendingCall(calls, 1).finish();
    client.sendRaw(get);
    expect(calls.length).toBe(1);
    expect(client.isPaused).toBe(true);
    pendingCall(calls, 0).finish();
    expect(client.tick().length).toBeGreaterThan(1800);
  });

  it('stops writing and reading while the client does not read its replies', () => {
    const { client, calls } = setUp({ unsentBytesMax: 100 });
    client.sendRaw(set('x'.repeat(150)) + get + get);
    client.isStalled = true;
    for (let n = 0; n < 3; n++) pendingCall(calls, 0).finish();
    expect(client.tick().match(/x{150}/g)?.length).toBe(1);
    client.sendRaw(get);
    expect(calls.length).toBe(0);
    expect(client.isPaused).toBe(true);
    client.connection.onDrain();
    expect(client.tick()).toBe('');
    client.unsentBytes = 0;
    client.isStalled = false;
    client.connection.onDrain();
    expect(client.tick().match(/x{150}/g)?.length).toBe(1);
    expect(calls.length).toBe(1);
    expect(client.isPaused).toBe(false);
  });

  it('reports a protocol error after the earlier replies, and closes', () => {
    const { client, calls } = setUp();
    client.sendRaw(`${set('1')}*x\r\n${set('2')}`);
    expect(calls.length).toBe(1);
    expect(client.tick()).toBe('');
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n-ERR Protocol error: invalid multibulk length\r\n');
    expect(client.isClosed).toBe(true);
  });

  it('rejects a command that is too long for the log', () => {
    const { client, calls } = setUp({ commandBytesMax: 100 });
    expect(client.sendRaw(set('x'.repeat(100)))).toMatch(
      /^-ERR the command takes \d+ bytes, and 100/,
    );
    expect(client.sendRaw(set('x'.repeat(90)))).toBe('');
    expect(calls.length).toBe(1);
  });

  it('replies to all requests sent before the client half-closed', () => {
    const { client, calls } = setUp({ unansweredMax: 2 });
    client.sendRaw(set('1').repeat(3));
    client.connection.onInputEnd();
    expect(client.tick()).toBe('');
    while (calls.length > 0) {
      pendingCall(calls, 0).finish();
      client.tick();
    }
    expect(client.isClosed).toBe(true);
  });

  it('closes immediately if the client half-closes with no pending request', () => {
    const { client } = setUp();
    client.connection.onInputEnd();
    client.tick();
    expect(client.isClosed).toBe(true);
  });

  it('finishes requests in flight on shutdown, and drops the rest', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + longGet + set('2'));
    client.connection.shutDown();
    expect(client.sendRaw(set('3'))).toBe('');
    expect(client.isClosed).toBe(false);
    pendingCall(calls, 0).finish();
    expect(client.tick()).toBe('+OK\r\n');
    expect(client.isClosed).toBe(true);
    expect(calls).toEqual([]);
  });

  it('ignores results that arrive after it has closed', () => {
    const { client, calls } = setUp();
    client.sendRaw(set('1') + set('2') + longGet);
    client.connection.onClose();
    pendingCall(calls, 0).finish();
    pendingCall(calls, 0).fail('unknown');
    expect(client.tick()).toBe('');
    expect(calls).toEqual([]);
  });
});
