import { describe, expect, it } from 'vitest';
import { encodeRespCommand } from './respLoad.js';
import { ReplyScanner, type RespReply, replyAt } from './respReply.js';

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

function scanChunks(chunks: readonly Uint8Array[]): RespReply[] {
  const scanner = new ReplyScanner();
  const replies: RespReply[] = [];
  for (const chunk of chunks) {
    const reusedBuffer = chunk.slice();
    scanner.scan(reusedBuffer, (bytes, start, end) => replies.push(replyAt(bytes, start, end)));
    reusedBuffer.fill(0xff);
  }
  return replies;
}

describe('the reply scanner', () => {
  const simple = '+OK\r\n$5\r\na\r\nb\n\r\n:42\r\n$-1\r\n-ERR no such thing\r\n$0\r\n\r\n';
  const stream = encode(`${simple}*2\r\n$1\r\na\r\n*0\r\n`);
  const replies: RespReply[] = [
    { type: 'status', text: 'OK' },
    { type: 'bulk', bytes: encode('a\r\nb\n') },
    { type: 'integer', text: '42' },
    { type: 'null' },
    { type: 'error', text: 'ERR no such thing' },
    { type: 'bulk', bytes: new Uint8Array(0) },
    { type: 'array' },
  ];

  it('finds every reply, and treats line ends inside a bulk string as data', () => {
    expect(scanChunks([stream])).toEqual(replies);
  });

  it('finds the same replies wherever the stream is split', () => {
    for (let cut = 0; cut <= stream.length; cut++) {
      expect(scanChunks([stream.subarray(0, cut), stream.subarray(cut)])).toEqual(replies);
    }
  });

  it('finds them when they arrive byte by byte', () => {
    expect(scanChunks([...stream].map((byte) => Uint8Array.of(byte)))).toEqual(replies);
  });

  it('rejects malformed replies', () => {
    expect(() => scanChunks([encode('%1\r\n+a\r\n+b\r\n')])).toThrow('invalid reply type');
    expect(() => scanChunks([encode('+OK\n')])).toThrow('CR LF');
    expect(() => scanChunks([encode('$1x\r\n')])).toThrow('invalid digit');
  });

  it('rejects an excessive length before the data arrives', () => {
    expect(() => scanChunks([encode('$99999999999999999999\r\n')])).toThrow('a bulk of');
    expect(() => scanChunks([encode(`+${'x'.repeat(70_000)}`)])).toThrow('line too long');
  });
});

describe('a command', () => {
  it('is an array of bulk strings, whose lengths are in bytes', () => {
    expect(decode(encodeRespCommand('SET', 'k', 'né'))).toBe(
      '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$3\r\nné\r\n',
    );
  });
});
