import { describe, expect, it } from 'vitest';
import type { AppendEntriesRequest } from '../../../machines/state/messages.js';
import {
  awaitConnection,
  eventually,
  heartbeat,
  openPair,
  openTransport,
  sessionlessRequest,
} from '../../../testing/contracts/transportPair.js';
import {
  type SilentServer,
  startSilentServer,
} from '../../testSupport/nodeTcpFakePeers.fixture.js';
import { noticesOf, pairOf, reasonsOf } from '../../testSupport/nodeTcpPair.fixture.js';
import { ByteReader } from '../../wire/bytes.js';
import { FragmentAssembler } from '../../wire/frameFragments.js';
import { decodeMessage } from '../../wire/wire.js';
import type { Transport } from '../transport.js';

const mebibyte = 1024 * 1024;

/** Returns an AppendEntries request with one entry of `bytes` bytes after `prevLogIndex`. */
function append(prevLogIndex: number, bytes: number): AppendEntriesRequest {
  const index = prevLogIndex + 1;
  const positions = { index, term: 1, stampMs: 0, sessionId: 0, sequence: 0 };
  const body = new Uint8Array(bytes).map((_, i) => i * 7);
  const entry = { ...positions, firstUnacknowledged: 0, kind: 'command', bytes: body } as const;
  return { ...heartbeat('a', 1), prevLogIndex, entries: [entry] };
}

const heartbeatAt = (term: number, prevLogIndex: number) => ({
  ...heartbeat('a', term),
  prevLogIndex,
});

describe('a message that is longer than a frame', () => {
  it('arrives intact', async () => {
    const pair = await pairOf();
    await openPair(pair);
    await awaitConnection(pair.a, 'a', pair.b, 'b');
    const arrived: AppendEntriesRequest[] = [];
    pair.b.messages$.subscribe((message) => arrived.push(message as AppendEntriesRequest));
    const sent = [append(41, 8 * mebibyte), append(42, 256 * 1024), append(43, 3)];
    for (const message of sent) pair.a.send('b', 0, message);
    await eventually(() => arrived.length === 3, 'they arrive');
    for (const [i, { prevLogIndex, entries }] of arrived.entries()) {
      expect(prevLogIndex).toBe(sent[i]!.prevLogIndex);
      expect(Buffer.compare(entries[0]!.bytes, sent[i]!.entries[0]!.bytes)).toBe(0);
    }
  });

  it('keeps its order as a request or a response', async () => {
    const pair = await pairOf();
    await openPair(pair);
    const lengths: number[] = [];
    pair.b.forwarded$.subscribe((request) => {
      lengths.push(request.bytes.length);
      request.answer({ type: 'done', index: 1, bytes: request.bytes });
    });
    const stream = pair.a.forward('b', 1);
    const responseLengths: number[] = [];
    const sizes = [1, 8 * mebibyte, 2, 300_000, 3];
    for (const size of sizes)
      stream.request(sessionlessRequest('command', new Uint8Array(size)), (response) =>
        responseLengths.push(response.type === 'done' ? response.bytes.length : -1),
      );
    await eventually(() => responseLengths.length === sizes.length, 'all are answered');
    expect(lengths).toEqual(sizes);
    expect(responseLengths).toEqual(sizes);
    stream.close();
  });
});

describe('a long message in flight', () => {
  /** Connects a to a fake server b that stops reading, and logs b's messages after `resume`. */
  async function stalledLink(): Promise<{
    a: Transport;
    resume: () => void;
    seen: string[];
    reasons: () => string;
  }> {
    const pair = await pairOf({ queueBytesMax: 30 * mebibyte, silenceMs: 60_000 });
    const notices = noticesOf(pair.a);
    const seen: string[] = [];
    const assembler = new FragmentAssembler(16 * mebibyte);
    const silentServer: SilentServer = await startSilentServer(pair, (body, part) => {
      if (part === 'fragment') return assembler.add(body);
      const bytes = part === 'whole' ? body : assembler.end(body);
      const message = decodeMessage(new ByteReader(bytes), 'a');
      seen.push(
        `${message.type} ${'prevLogIndex' in message ? message.prevLogIndex : ''} ${message.term}`,
      );
    });
    await openTransport(pair.a, pair.options('a'));
    // Wait for the last heartbeat, identified by its term, so none is in flight when b pauses.
    let term = 0;
    await eventually(() => {
      if (seen.length === 0) pair.a.send('b', 0, heartbeatAt(++term, 1));
      return seen.at(-1) === `AppendEntriesRequest 1 ${term}`;
    }, 'a is connected');
    silentServer.sockets[0]!.pause();
    seen.length = 0;
    return {
      a: pair.a,
      seen,
      resume: () => void silentServer.sockets[0]!.resume(),
      reasons: () => reasonsOf(notices),
    };
  }

  const big = 8 * mebibyte;
  const [bigA, bigB, bigC] = [append(40, big), append(41, big), append(42, big)];
  const vote = {
    type: 'RequestVoteResponse',
    from: 'a',
    atMs: 0,
    term: 9,
    voteGranted: true,
  } as const;

  it('is overtaken by heartbeats and votes', async () => {
    const { a, resume, seen } = await stalledLink();
    for (const message of [bigA, bigB, bigC]) a.send('b', 0, message);
    // Let the kernel buffers fill, as on a slow network.
    await new Promise((resolve) => setImmediate(resolve));
    a.send('b', 0, heartbeatAt(7, 40));
    a.send('b', 0, vote);
    resume();
    await eventually(() => seen.length === 5, 'all arrive');
    const appends = seen.filter((line) => /^AppendEntriesRequest 4[0-2] 1$/.test(line));
    expect(appends.map((line) => line.split(' ')[1])).toEqual(['40', '41', '42']);
    const last = seen.indexOf('AppendEntriesRequest 42 1');
    expect(seen.indexOf('RequestVoteResponse  9')).toBeLessThan(last);
    expect(seen.length - 1).toBe(last);
  });

  it('is not overtaken by a heartbeat that depends on its entries', async () => {
    const { a, resume, seen } = await stalledLink();
    for (const message of [bigA, bigB, bigC]) a.send('b', 0, message);
    await new Promise((resolve) => setImmediate(resolve));
    a.send('b', 0, heartbeatAt(7, 43));
    resume();
    await eventually(() => seen.length === 4, 'all arrive');
    expect(seen.at(-1)).toBe('AppendEntriesRequest 43 7');
  });

  it('does not block a vote even when the queue drops entries', async () => {
    const { a, resume, seen, reasons } = await stalledLink();
    for (const message of [bigA, bigB, bigC, bigC, bigC, bigC, bigC]) a.send('b', 0, message);
    await new Promise((resolve) => setImmediate(resolve));
    for (let i = 0; i < 10; i++) a.send('b', 0, bigC);
    a.send('b', 0, vote);
    expect(reasons()).toContain('messages are dropped');
    resume();
    await eventually(() => seen.includes('RequestVoteResponse  9'), 'the vote arrives');
  });
});
