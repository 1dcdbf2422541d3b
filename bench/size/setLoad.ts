/** A load of SETs over one connection, for any number of distinct keys. */
import { openClosedLoop } from '../cluster/closedLoop.js';
import type { Load } from '../cluster/load.js';
import { encodeCommand } from '../cluster/respLoad.js';
import { ReplyScanner, replyAt } from '../cluster/respReply.js';
import { keyName, value } from '../cluster/workload.js';

const okReplyBytes = '+OK\r\n'.length;
const plus = 43;
const zero = 48;
const keyBytes = keyName(0).length;
const request = encodeCommand('SET', keyName(0), value);
const keyAt = new TextDecoder().decode(request).indexOf(keyName(0));

/** Keeps `outstanding` SETs in flight to `port`. `nextKey` returns the number of each key. */
export function openSetLoad(
  port: number,
  outstanding: number,
  nextKey: () => number,
): Promise<Load> {
  return openClosedLoop(port, 1, outstanding, () => {
    const scanner = new ReplyScanner();
    const beganMs: number[] = [];
    return {
      requests: (count, nowMs) => {
        for (let i = 0; i < count; i++) beganMs.push(nowMs);
        return { bytes: setRequests(count, nextKey), count };
      },
      receive: (chunk, answered) => {
        scanner.scan(chunk, (bytes, start, end) => {
          if (end - start !== okReplyBytes || bytes[start] !== plus) {
            throw new Error(`SET: ${JSON.stringify(replyAt(bytes, start, end))}`);
          }
          answered(beganMs.shift()!);
        });
        return undefined;
      },
    };
  });
}

/** Encodes `count` SETs in one buffer. Key numbers have at most twelve digits. */
export function setRequests(count: number, nextKey: () => number): Uint8Array {
  const bytes = new Uint8Array(count * request.length);
  for (let at = 0; at < bytes.length; at += request.length) {
    bytes.set(request, at);
    let left = nextKey();
    for (let digit = at + keyAt + keyBytes - 1; left > 0; digit--) {
      bytes[digit] = zero + (left % 10);
      left = Math.floor(left / 10);
    }
  }
  return bytes;
}
