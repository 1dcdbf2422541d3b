/**
 * Hands a socket its output in slices. Node joins all buffered bytes into one write, and reports
 * nothing until that has completed. With slices, each `drain` event shows that a slow client is
 * still reading (`readAhead.ts`).
 */
import type { Writable } from 'node:stream';
import type { ClientSocket } from './clientSocket.js';

const sliceBytesMin = 256 * 1024;

export function slicedOutput(
  socket: Writable,
): Pick<ClientSocket, 'write' | 'unsentBytes' | 'end'> {
  // A socket emits `drain` only after it has reached its high-water mark.
  const sliceBytes = Math.max(sliceBytesMin, socket.writableHighWaterMark);
  const slices: Uint8Array[] = [];
  let queuedBytes = 0;
  const sendUpTo = (bufferedBytesMax: number): void => {
    let count = 0;
    for (; count < slices.length && socket.writableLength < bufferedBytesMax; count++) {
      queuedBytes -= slices[count]!.length;
      socket.write(slices[count]!);
    }
    if (count > 0) slices.splice(0, count);
  };
  socket.on('drain', () => sendUpTo(sliceBytes));
  return {
    write(bytes): void {
      if (queuedBytes === 0 && socket.writableLength + bytes.length <= sliceBytes)
        return void socket.write(bytes);
      for (let start = 0; start < bytes.length; start += sliceBytes)
        slices.push(bytes.subarray(start, start + sliceBytes));
      queuedBytes += bytes.length;
      sendUpTo(sliceBytes);
    },
    unsentBytes: () => socket.writableLength + queuedBytes,
    end() {
      sendUpTo(Number.POSITIVE_INFINITY);
      socket.end();
    },
  };
}
