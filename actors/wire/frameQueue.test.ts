import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FrameReader, frameBytesMax } from './frame.js';
import { FragmentAssembler } from './frameFragments.js';
import { FrameQueue } from './frameQueue.js';

const messageBytesMax = 4 * frameBytesMax;

function enqueue(queue: FrameQueue, body: Uint8Array, tag = 0): void {
  queue.beginFrame(tag).bytes(body);
  queue.endFrame(messageBytesMax);
}

/** Returns a body whose first and last bytes are `i`. */
function bodyOf(length: number, i: number): Uint8Array {
  const body = new Uint8Array(length);
  if (length > 0) body[0] = body[length - 1] = i;
  return body;
}

/** Drains the queue and decodes the messages as a receiver would. */
function drain(queue: FrameQueue): Uint8Array[] {
  const messages: Uint8Array[] = [];
  const reader = new FrameReader();
  const fragments = new FragmentAssembler(messageBytesMax);
  while (!queue.isEmpty)
    for (const bytes of queue.shift())
      reader.push(bytes.slice(), (body, part) => {
        if (part === 'whole') messages.push(body);
        else if (part === 'fragment') fragments.add(body);
        else messages.push(fragments.end(body));
      });
  return messages;
}

const lengths = fc.oneof(
  fc.nat(100),
  fc.nat(100_000),
  fc.integer({ min: frameBytesMax - 2, max: frameBytesMax + 2 }),
  fc.integer({ min: frameBytesMax, max: messageBytesMax }),
);

describe('FrameQueue', () => {
  it('preserves the order of messages and counts their bytes', async () => {
    await fc.assert(
      fc.property(fc.array(lengths, { maxLength: 8 }), fc.nat(8), (sizes, firstCount) => {
        const queue = new FrameQueue();
        const bodies = sizes.map((length, i) => bodyOf(length, i + 1));
        for (const body of bodies.slice(0, firstCount)) enqueue(queue, body);
        const firstMessages = drain(queue);
        for (const body of bodies.slice(firstCount)) enqueue(queue, body);
        const bytes = bodies.slice(firstCount).reduce((sum, { length }) => sum + length, 0);
        expect(queue.bytes).toBeGreaterThanOrEqual(bytes);
        expect(queue.bytes).toBeLessThanOrEqual(bytes + 4 * bodies.length);
        const messages = [...firstMessages, ...drain(queue)];
        expect(queue.bytes).toBe(0);
        expect(messages.map(({ length }) => length)).toEqual(sizes);
        expect(messages.every((body, i) => body.length === 0 || body[0] === (i + 1) % 256)).toBe(
          true,
        );
        expect(messages.every((body, i) => body.length === 0 || body.at(-1) === i + 1)).toBe(true);
      }),
      { seed: 1, numRuns: 60 },
    );
  });

  it('splits a long message into fragments of the maximum frame size', () => {
    const queue = new FrameQueue();
    enqueue(queue, bodyOf(frameBytesMax * 2 + 1, 9));
    const bufferLengths: number[][] = [];
    while (!queue.isEmpty) bufferLengths.push(queue.shift().map(({ length }) => length));
    expect(bufferLengths).toEqual([
      [4, frameBytesMax],
      [4, frameBytesMax],
      [4, 1],
    ]);
  });

  it('coalesces small frames into one buffer', () => {
    const queue = new FrameQueue();
    for (let i = 0; i < 100; i++) enqueue(queue, bodyOf(100, i));
    expect(queue.shift().map(({ length }) => length)).toEqual([100 * 104]);
  });

  it('drops a message that is too long, and keeps the others', () => {
    const queue = new FrameQueue();
    enqueue(queue, bodyOf(3, 1));
    queue.beginFrame(0).bytes(new Uint8Array(messageBytesMax + 1));
    expect(queue.endFrame(messageBytesMax)).toBe(messageBytesMax + 1);
    enqueue(queue, bodyOf(5, 2));
    expect(drain(queue).map(({ length }) => length)).toEqual([3, 5]);
  });

  it('reports the tag of the oldest frame until its last byte is dequeued', () => {
    const queue = new FrameQueue();
    expect(queue.oldestTag).toBe(Number.POSITIVE_INFINITY);
    enqueue(queue, bodyOf(10, 1), 40);
    enqueue(queue, bodyOf(frameBytesMax + 1, 2), 41);
    enqueue(queue, bodyOf(10, 3), 42);
    const tags: number[] = [];
    for (; !queue.isEmpty; queue.shift()) tags.push(queue.oldestTag);
    expect(tags).toEqual([40, 41, 41, 42]);
    expect(queue.oldestTag).toBe(Number.POSITIVE_INFINITY);
  });
});

it('dropped frames and shared payloads leave the other frames in order', () => {
  const queue = new FrameQueue();
  enqueue(queue, Uint8Array.of(1));
  queue.beginFrame(0).u8(9);
  expect(queue.frameBytes).toBe(1);
  queue.dropFrame();
  queue.beginFrame(0).u8(2);
  queue.endLongFrame(Uint8Array.of(3));
  enqueue(queue, Uint8Array.of(4));
  expect(drain(queue).map((body) => [...body])).toEqual([[1], [2, 3], [4]]);
});

it.each([3, frameBytesMax + 1])('a message of exactly the limit %i is sent', (length) => {
  const queue = new FrameQueue();
  queue.beginFrame(0).bytes(bodyOf(length, 1));
  queue.endFrame(length);
  expect(drain(queue).map((body) => body.length)).toEqual([length]);
});

it('small frames leave in parts of 64 KiB, so that urgent ones can pass', () => {
  const queue = new FrameQueue();
  for (let n = 0; n < 65; n++) enqueue(queue, bodyOf(1_020, n), n);
  expect([queue.shift()[0]!.length, queue.oldestTag]).toEqual([65_536, 64]);
});

it('a message of the largest frame size is not fragmented', () => {
  const [queue, reader, parts] = [new FrameQueue(), new FrameReader(), [] as string[]];
  queue.beginFrame(1).bytes(new Uint8Array(frameBytesMax));
  queue.endFrame(Infinity);
  for (const chunk of queue.shift()) reader.push(chunk, (_, part) => parts.push(part));
  expect(parts).toEqual(['whole']);
});

it('coalesces frames of exactly the size limit, and counts no bytes once they are sent', () => {
  const queue = new FrameQueue();
  for (const i of [1, 2]) {
    queue.beginFrame(0).bytes(bodyOf(10, i));
    queue.endFrame(queue.frameBytes);
  }
  expect([queue.shift().length, queue.isEmpty, queue.bytes]).toEqual([1, true, 0]);
});
