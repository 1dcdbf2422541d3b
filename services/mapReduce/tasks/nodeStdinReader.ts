/**
 * Reads standard input synchronously, because a reduce function iterates over its values
 * synchronously.
 */
import { readSync } from 'node:fs';
import type { ByteSource } from './nodeSortedRunReader.js';

const newlineByte = 10;
/** How long to wait before reading again from a non-blocking pipe that had no data, in ms. */
const retryDelayMs = 5;

/**
 * Creates a byte source for a file descriptor. Nothing else may read from the descriptor, and the
 * caller must close it.
 */
export function pipeSource(descriptor = 0): ByteSource {
  let lastByte = newlineByte;
  return {
    name: 'the input',
    read(bytes, offset) {
      const count = readBlocking(descriptor, bytes, offset);
      if (count > 0) lastByte = bytes[offset + count - 1]!;
      if (count > 0 || lastByte === newlineByte) return count;
      // The input ended without a final newline, so add one.
      lastByte = newlineByte;
      bytes[offset] = newlineByte;
      return 1;
    },
    close() {},
  };
}

/** Returns the number of bytes read, or 0 at the end. Waits if a non-blocking pipe is empty. */
export function readBlocking(descriptor: number, bytes: Uint8Array, offset: number): number {
  for (;;) {
    try {
      return readSync(descriptor, bytes, offset, bytes.length - offset, null);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EOF') return 0;
      if (code !== 'EAGAIN') throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, retryDelayMs);
    }
  }
}
