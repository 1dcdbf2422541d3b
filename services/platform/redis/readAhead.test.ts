import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../testSupport/manualClock.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import { encodeWords, testFrontEnd } from '../../kv/testSupport/testClient.fixture.js';
import { deadlockMs } from './readAhead.js';

const limits = { clientBytesMax: 100_000, unsentBytesMax: 2_000, unansweredMax: 4 };

/** A client with a pipeline of `count` requests of about 1 KB, which reads only when told to. */
function setUp(count: number, options: { password?: string } = {}) {
  const clock = new ManualClock();
  const server = testFrontEnd(localPort(), { ...options, limits, waiterClock: clock });
  const client = server.connect();
  client.isStalled = true;
  const words = Array.from({ length: count }, (_, n) => String(n).padEnd(1_000, 'x'));
  let unsent = words.map((word) => encodeWords(['ECHO', word])).join('');
  let replies = '';
  /** Sends chunks that split requests, until the server pauses. Returns whether all are sent. */
  const write = (): boolean => {
    for (; unsent !== '' && !client.isPaused; unsent = unsent.slice(1_500))
      replies += client.sendRaw(unsent.slice(0, 1_500));
    return unsent === '';
  };
  return {
    ...server,
    client,
    clock,
    /** Writes, waits for a second, and writes again. */
    writePatiently: (): boolean => {
      write();
      clock.advance(1_000);
      return write();
    },
    read: (): void => {
      client.unsentBytes = 0;
      client.connection.onDrain();
      replies += client.tick();
    },
    hasAllReplies: () => replies === words.map((word) => `$1000\r\n${word}\r\n`).join(''),
  };
}

describe('a client that writes before it reads', () => {
  it('can send its whole pipeline and half-close, and gets the replies in order', () => {
    const { client, clock, writePatiently, read, hasAllReplies } = setUp(50);
    expect(writePatiently()).toBe(true);
    clock.advance(2 * deadlockMs);
    client.connection.onInputEnd();
    while (client.unsentBytes > 0) read();
    expect([hasAllReplies(), client.isClosed, clock.timers]).toEqual([true, true, 0]);
  });

  it('is closed with a notice if its pipeline does not fit into memory', () => {
    const { client, clock, writePatiently, frontEnd, notices } = setUp(200);
    expect([writePatiently(), client.isKilled]).toEqual([false, false]);
    clock.advance(deadlockMs);
    expect([client.isKilled, frontEnd.clientMemory.usedBytes, clock.timers]).toEqual([true, 0, 0]);
    expect(notices).toEqual([expect.stringMatching(/client:1.*--maxmemory-clients/)]);
  });

  it('stays open after CLIENT NO-EVICT ON', () => {
    const { client, clock, writePatiently } = setUp(200);
    client.send('CLIENT', 'NO-EVICT', 'ON');
    writePatiently();
    clock.advance(2 * deadlockMs);
    expect([client.isKilled, client.isPaused]).toEqual([false, true]);
  });

  it('gets no memory for its requests before it has authenticated', () => {
    const { writePatiently, frontEnd } = setUp(200, { password: 'secret' });
    expect(writePatiently()).toBe(false);
    expect(frontEnd.clientMemory.usedBytes).toBeLessThan(10_000);
  });
});

it('a slow reader gets all replies to a pipeline that exceeds the memory limit', () => {
  const { client, clock, writePatiently, read, hasAllReplies } = setUp(200);
  for (let round = 0; round < 200; round++) {
    writePatiently();
    clock.advance(deadlockMs / 2);
    read();
  }
  expect([hasAllReplies(), client.isKilled]).toEqual([true, false]);
});
