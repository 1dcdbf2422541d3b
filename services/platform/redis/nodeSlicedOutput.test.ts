import { Writable } from 'node:stream';
import { expect, it } from 'vitest';
import { slicedOutput } from './nodeSlicedOutput.js';

it('shows progress within a long reply, and sends all bytes in order before it ends', () => {
  const received: Uint8Array[] = [];
  const completions: (() => void)[] = [];
  const socket = new Writable({
    write(chunk: Uint8Array, _encoding, done) {
      received.push(chunk);
      completions.push(done);
    },
  });
  const output = slicedOutput(socket);
  const unsentAtDrains: number[] = [];
  socket.on('drain', () => unsentAtDrains.push(output.unsentBytes()));
  const replies = [Buffer.alloc(1024 * 1024, 'abc'), Buffer.from('!')];
  for (const reply of replies) output.write(reply);
  completions.shift()!();
  expect(unsentAtDrains).toEqual([768 * 1024 + 1]);
  output.end();
  while (completions.length > 0) completions.shift()!();
  expect(Buffer.concat(received).equals(Buffer.concat(replies))).toBe(true);
});
