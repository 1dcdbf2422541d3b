/**
 * Reads standard input synchronously, because a reduce function iterates over its values without
 * yielding to the event loop.
 */
import { readSync } from 'node:fs';
import type { ByteSource } from './nodeReadRun.js';

const lineEnd = 10;
/** The retry delay for a non-blocking pipe that has no data, in ms. */
const againMs = 5;

/** A byte source over a descriptor that nothing else may read. Does not close the descriptor. */
export function pipeSource(descriptor = 0): ByteSource {
  let last = lineEnd;
  return {
    name: 'the input',
    read(bytes, at) {
      const count = readSome(descriptor, bytes, at);
      if (count > 0) last = bytes[at + count - 1]!;
      if (count > 0 || last === lineEnd) return count;
      // Supply the last line's missing terminator.
      last = lineEnd;
      bytes[at] = lineEnd;
      return 1;
    },
    close() {},
  };
}

function readSome(descriptor: number, bytes: Buffer, at: number): number {
  for (;;) {
    try {
      return readSync(descriptor, bytes, at, bytes.length - at, null);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EOF') return 0;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, againMs);
    }
  }
}
