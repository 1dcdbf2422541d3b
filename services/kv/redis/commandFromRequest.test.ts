import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { defaultRedisLimits } from '../../platform/redis/limits.js';
import {
  commandFromRequest,
  encodeCommand,
} from '../../platform/redis/protocol/commandEncoding.js';
import { latin1Bytes } from '../../platform/redis/protocol/latin1.js';
import { RequestParser } from '../../platform/redis/resp.js';
import { operation } from '../store/kvCommand.js';

const encode = (words: readonly string[]) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

/** Feeds the requests to a parser in socket-sized chunks until the first one is parsed. */
function parserOf(...requests: readonly (readonly string[])[]): RequestParser {
  const parser = new RequestParser(defaultRedisLimits);
  parser.isAuthenticated = true;
  const bytes = latin1Bytes(requests.map(encode).join(''));
  let isParsed = false;
  for (let offset = 0; !isParsed; offset += 65_536) {
    parser.push(bytes.slice(offset, offset + 65_536));
    isParsed = parser.next();
  }
  return parser;
}

/** Avoids `toBe` and `toEqual`, which would print megabytes on failure. */
const isSame = (a: Uint8Array, b: Uint8Array) => Buffer.compare(a, b) === 0;

describe('commandFromRequest', () => {
  const longValue = 'v'.repeat(3_000_000);

  it('encodes a long request in place without damaging the next request', () => {
    const parser = parserOf(['SET', 'key', longValue], ['SET', 'next', 'short']);
    const { buffer } = parser.bytes;
    const command = commandFromRequest(operation.set, 0, parser);
    expect(command.buffer === buffer).toBe(true);
    const [key, value] = [latin1Bytes('key'), latin1Bytes(longValue)];
    expect(isSame(command, encodeCommand(operation.set, 0, key, value))).toBe(true);
    expect(parser.next()).toBe(true);
    const next = encodeCommand(operation.set, 0, latin1Bytes('next'), latin1Bytes('short'));
    expect(commandFromRequest(operation.set, 0, parser)).toEqual(next);
    expect(isSame(command, encodeCommand(operation.set, 0, key, value))).toBe(true);
  });

  it('keeps all arguments, whatever their lengths', () => {
    const words = ['MSET', '', 'a'.repeat(200), 'b', '', 'c'.repeat(20_000), longValue];
    const parser = parserOf(words);
    const command = commandFromRequest(operation.setAll, 0, parser);
    const fields = words.slice(1).map((word) => latin1Bytes(word));
    expect(isSame(command, encodeCommand(operation.setAll, 0, ...fields))).toBe(true);
  });

  it('copies a request if encoding in place would retain too much other memory', slow, () => {
    const parser = parserOf(['MSET', 'a', longValue, 'b', longValue]);
    const { buffer } = parser.bytes;
    expect(commandFromRequest(operation.setAll, 0, parser).buffer === buffer).toBe(false);
  });
});
