import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { localPort } from '../../kv/testSupport/commandPort.contract.js';
import {
  encodeWords,
  type TestClient,
  testFrontEnd,
} from '../../kv/testSupport/testClient.fixture.js';
import { ClientMemory, type MemoryHolder } from './clientMemory.js';

const mebibyte = 1024 * 1024;
const clientBytesMax = 8 * mebibyte;
const value = 'x'.repeat(mebibyte / 2);

function setUp() {
  const { connect, frontEnd } = testFrontEnd(localPort(), { limits: { clientBytesMax } });
  const healthy = connect();
  healthy.send('SET', 'big', value);
  return { connect, healthy, memory: frontEnd.clientMemory };
}

/** The ways in which a client can make the server hold half a mebibyte or more. */
const hoarders: Record<string, (client: TestClient) => void> = {
  'unread replies': (client) => {
    client.isStalled = true;
    client.sendRaw(encodeWords(['GET', 'big']).repeat(100));
  },
  'an incomplete request': (client) => client.sendRaw(encodeWords(['ECHO', value]).slice(0, -9)),
  'an open transaction': (client) => {
    client.send('MULTI');
    client.send('SET', 'a', value);
  },
  'watched keys': (client) => client.send('WATCH', value),
  'replies that outlast a QUIT': (client) => {
    client.isStalled = true;
    client.sendRaw(encodeWords(['GET', 'big']) + encodeWords(['QUIT']));
  },
};

describe('the buffers of all clients', () => {
  it.each(Object.entries(hoarders))('stay within the limit with %s', slow, (_name, hoard) => {
    const { connect, healthy, memory } = setUp();
    const clients = Array.from({ length: 40 }, () => {
      const client = connect();
      hoard(client);
      expect(memory.usedBytes).toBeLessThanOrEqual(clientBytesMax);
      return client;
    });
    const survivors = clients.filter(({ isKilled }) => !isKilled);
    expect(survivors.length).toBeGreaterThan(1);
    expect(survivors.length).toBeLessThanOrEqual(16);
    expect(healthy.send('PING')).toBe('+PONG\r\n');
    for (const { connection } of [healthy, ...clients]) connection.onClose();
    expect(memory.usedBytes).toBe(0);
  });

  it('slow down a deep pipeline, which loses no reply', slow, () => {
    const { healthy } = setUp();
    let length = healthy.sendRaw(encodeWords(['GET', 'big']).repeat(100)).length;
    for (let more = healthy.tick(); more !== ''; more = healthy.tick()) length += more.length;
    expect(healthy.isKilled).toBe(false);
    expect(length).toBe(100 * `$${value.length}\r\n${value}\r\n`.length);
  });

  it('spare a client after CLIENT NO-EVICT ON', slow, () => {
    const { connect, healthy } = setUp();
    healthy.send('CLIENT', 'NO-EVICT', 'ON');
    healthy.send('WATCH', value + value);
    for (let i = 0; i < 40; i++) hoarders['an open transaction']!(connect());
    expect(healthy.isKilled).toBe(false);
  });
});

describe('an eviction', () => {
  function holders(bytesMax: number, ...sizes: number[]) {
    const evicted: number[] = [];
    const memory = new ClientMemory(bytesMax, () => {});
    for (const [i] of sizes.entries()) {
      const holder: MemoryHolder = {
        countedBytes: 0,
        heldBytes: () => sizes[i]!,
        isEvictable: true,
        evict() {
          evicted.push(sizes[i]!);
          memory.remove(holder);
        },
      };
      memory.add(holder);
      memory.update(holder);
    }
    return evicted;
  }

  it('closes the largest holders, and no more than needed', () => {
    expect(holders(100, 10, 50, 20, 30)).toEqual([50]);
  });

  it('never happens without a limit', () => {
    expect(holders(0, 2 ** 40)).toEqual([]);
  });
});
