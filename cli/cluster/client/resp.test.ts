import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ReplyParser } from './resp.js';

const bytesOf = (text: string) => new TextEncoder().encode(text);

describe('replies of a Redis server', () => {
  const text =
    '+OK\r\n-ERR no\r\n:12\r\n$-1\r\n$0\r\n\r\n$7\r\n\r\n+no\r\n\r\n*2\r\n*0\r\n*1\r\n:1\r\n';
  const replies = [
    { type: 'text', text: 'OK' },
    { type: 'error', text: 'ERR no' },
    { type: 'text', text: '12' },
    { type: 'null' },
    { type: 'bytes', bytes: bytesOf('') },
    { type: 'bytes', bytes: bytesOf('\r\n+no\r\n') },
    {
      type: 'array',
      items: [
        { type: 'array', items: [] },
        { type: 'array', items: [{ type: 'text', text: '1' }] },
      ],
    },
  ];

  it('are the same however the stream is split into chunks', async () => {
    const cuts = fc.array(fc.nat(text.length), { maxLength: 8 });
    await fc.assert(
      fc.property(cuts, (positions) => {
        const reader = new ReplyParser();
        const ends = [...positions, text.length].sort((a, b) => a - b);
        let from = 0;
        for (const end of ends) {
          expect(reader.push(bytesOf(text.slice(from, end)))).toBeUndefined();
          from = end;
        }
        expect(reader.replies).toEqual(replies);
      }),
      { seed: 1, numRuns: 100 },
    );
  });

  it.each([
    'HTTP/1.1 400 Bad Request\r\n',
    '*1\r\n'.repeat(17),
    '$1x\r\n',
    '$9999999999\r\n',
    '\r\n',
  ])('do not include %j', (invalid) => {
    expect(new ReplyParser().push(bytesOf(invalid))).toContain('Redis');
  });
});
