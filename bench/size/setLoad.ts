/** A load of SETs over one connection, for any number of distinct keys. */
import { openClosedLoop } from '../cluster/closedLoop.js';
import { encodeRespCommand, RespProtocol, respOperations } from '../cluster/respLoad.js';
import { benchValue, keyName } from '../cluster/workload.js';

const asciiZero = 48;
const keyBytes = keyName(0).length;
const requestTemplate = encodeRespCommand('SET', keyName(0), benchValue);
const keyOffset = new TextDecoder().decode(requestTemplate).indexOf(keyName(0));

/** Keeps `outstanding` SETs in flight to `port`. `nextKey` returns the number of each key. */
export function openSetLoad(port: number, outstanding: number, nextKey: () => number) {
  const take = (count: number) => encodeSets(count, nextKey);
  const requests = { requestBytes: requestTemplate.length, take };
  return openClosedLoop(port, 1, outstanding, () => new RespProtocol(respOperations.set, requests));
}

/** Encodes `count` SETs in one buffer. Key numbers have at most twelve digits. */
export function encodeSets(count: number, nextKey: () => number): Uint8Array {
  const bytes = new Uint8Array(count * requestTemplate.length);
  for (let offset = 0; offset < bytes.length; offset += requestTemplate.length) {
    bytes.set(requestTemplate, offset);
    let remainingDigits = nextKey();
    for (let digitOffset = offset + keyOffset + keyBytes - 1; remainingDigits > 0; digitOffset--) {
      bytes[digitOffset] = asciiZero + (remainingDigits % 10);
      remainingDigits = Math.floor(remainingDigits / 10);
    }
  }
  return bytes;
}
