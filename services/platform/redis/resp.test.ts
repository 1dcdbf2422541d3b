import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { slow } from '../../../testSupport/sampling.js';
import { defaultRedisLimits } from './limits.js';
import { latin1, latin1Bytes } from './protocol/latin1.js';
import { type ParserLimits, RequestParser, splitInline } from './resp.js';

/** Feeds the chunks to a parser, and returns the parsed requests and any protocol error. */
function parse(chunks: Iterable<Uint8Array>, limits: Partial<ParserLimits> = {}) {
  const parser = new RequestParser({ ...defaultRedisLimits, ...limits });
  const requests: string[][] = [];
  for (const chunk of chunks) {
    parser.push(chunk);
    while (parser.next()) {
      const words: string[] = [];
      for (let n = 0; n < parser.count; n++) {
        words.push(latin1(parser.bytes, parser.starts[n], parser.ends[n]));
      }
      requests.push(words);
    }
  }
  return { requests, error: parser.protocolError };
}

const parseText = (text: string, limits?: Partial<ParserLimits>) =>
  parse([latin1Bytes(text)], limits);

const errorOf = (text: string, limits?: Partial<ParserLimits>) => parseText(text, limits).error;

function encode(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

function* chunksOf(bytes: Uint8Array, lengths: readonly number[]): Generator<Uint8Array> {
  let offset = 0;
  for (let n = 0; offset < bytes.length; n++) {
    const length = lengths.at(n % lengths.length) ?? bytes.length;
    yield bytes.slice(offset, offset + length);
    offset += length;
  }
}

const binary = fc.uint8Array({ maxLength: 40 }).map((bytes) => latin1(bytes));
const lengths = fc.array(fc.integer({ min: 1, max: 30 }));

describe('RequestParser', () => {
  it('parses the same requests however the stream is chunked', slow, async () => {
    const array = fc.array(binary, { minLength: 1, maxLength: 6 });
    const line = fc.array(fc.stringMatching(/^[a-z]{1,8}$/), { maxLength: 4 });
    const request = fc.oneof(
      array.map((words) => ({ words, text: encode(words) })),
      line.map((words) => ({ words, text: `${words.join(' ')}\r\n` })),
      fc.constantFrom('*0\r\n', '*-10\r\n', '\n').map((text) => ({ words: [] as string[], text })),
    );
    await fc.assert(
      fc.property(
        fc.array(request, { maxLength: 20, size: 'max' }),
        lengths,
        (requests, chunkLengths) => {
          const text = requests.map((item) => item.text).join('');
          const expected = requests.map((item) => item.words).filter((words) => words.length > 0);
          const parsed = parse(chunksOf(latin1Bytes(text), chunkLengths));
          expect(parsed.requests).toEqual(expected);
          expect(parsed.error).toBeUndefined();
        },
      ),
      { seed: 1, numRuns: 500 },
    );
  });

  it(
    'gives the same result for any bytes however they are chunked, and never throws',
    slow,
    async () => {
      const alphabet = fc.constantFrom(...'*$-0123\r\n"\'aG \x00'.split(''));
      const noise = fc.string({ unit: alphabet, maxLength: 60, size: 'max' });
      await fc.assert(
        fc.property(noise, lengths, (text, chunkLengths) => {
          const whole = parseText(text, { lineBytesMax: 12, bulkBytesMax: 20, argumentsMax: 5 });
          const chunked = parse(chunksOf(latin1Bytes(text), chunkLengths), {
            lineBytesMax: 12,
            bulkBytesMax: 20,
            argumentsMax: 5,
          });
          expect(chunked).toEqual(whole);
        }),
        { seed: 1, numRuns: 2000 },
      );
    },
  );

  it('keeps the arguments of a request that crosses from one buffer into another', () => {
    const words = ['mset', ...Array.from({ length: 500 }, (_, n) => `word ${n}`)];
    const text = encode(['get', 'a']) + encode(words);
    expect(parse(chunksOf(latin1Bytes(text), [11, 3, 40])).requests).toEqual([['get', 'a'], words]);
  });

  it('parses a 1 MiB request that arrives byte by byte in linear time', slow, () => {
    const text = encode(['set', 'key', 'x'.repeat(2 ** 20)]);
    expect(parse(chunksOf(latin1Bytes(text), [1])).requests[0]?.[2]?.length).toBe(2 ** 20);
  });

  it('scans a line that arrives byte by byte in linear time', slow, () => {
    const word = 'x'.repeat(2 ** 20);
    const limits = { lineBytesMax: 2 ** 20 };
    expect(parse(chunksOf(latin1Bytes(`${word}\n`), [1]), limits).requests).toEqual([[word]]);
  });

  it('releases the buffer of a parsed request', () => {
    const parser = new RequestParser(defaultRedisLimits);
    parser.push(latin1Bytes(encode(['set', 'key', 'x'.repeat(10_000)])));
    expect(parser.next()).toBe(true);
    expect(parser.next()).toBe(false);
    parser.push(latin1Bytes(encode(['get', 'key'])));
    expect(parser.next()).toBe(true);
    expect(parser.bytes.length).toBeLessThan(100);
  });

  describe('reports the same error as Redis for', () => {
    const cases: readonly (readonly [title: string, text: string, error: string])[] = [
      ['too many arguments', '*1048577\r\n', 'invalid multibulk length'],
      ['a huge number of arguments', '*3000000000\r\n', 'invalid multibulk length'],
      ['a non-numeric count', '*x\r\n', 'invalid multibulk length'],
      ['an empty count', '*\r\n', 'invalid multibulk length'],
      ['a count with a leading zero', '*03\r\n', 'invalid multibulk length'],
      ['a negative length', '*1\r\n$-10\r\n', 'invalid bulk length'],
      ['a length beyond the limit', '*1\r\n$8388609\r\n', 'invalid bulk length'],
      ['a non-numeric length', '*1\r\n$blabla\r\n', 'invalid bulk length'],
      ['an element that is not a bulk string', '*1\r\nfoo\r\n', "expected '$', got 'f'"],
      ['a value without a length', '*2\r\n$1\r\na\r\nfooz\r\n', "expected '$', got 'f'"],
      ['open quotes', 'set """key""" value\r\n', 'unbalanced quotes in request'],
      ['an endless inline request', 'x'.repeat(65_537), 'too big inline request'],
      ['an endless count', `*${'1'.repeat(65_537)}`, 'too big mbulk count string'],
      ['an endless length', `*1\r\n$${'1'.repeat(65_537)}`, 'too big bulk count string'],
    ];
    it.each(cases)('%s', (_title, text, error) => {
      expect(errorOf(text)).toBe(`ERR Protocol error: ${error}`);
    });
  });

  it('allows the lengths at the limits', () => {
    expect(errorOf('*1048576\r\n$8388608\r\n')).toBeUndefined();
    expect(parseText(`${'x'.repeat(65_535)}\n`).requests.length).toBe(1);
  });

  it('rejects an oversized request before its bytes have arrived', slow, () => {
    const large = `$8388608\r\n${'x'.repeat(8_388_608)}\r\n`;
    expect(errorOf(`*3\r\n${large}$8000000\r\n`)).toBeUndefined();
    expect(errorOf(`*3\r\n${large}$8388600\r\n`)).toMatch('too big request');
  });

  it('applies tight limits to an unauthenticated client', () => {
    const parser = () => {
      const untrusted = new RequestParser(defaultRedisLimits);
      untrusted.isAuthenticated = false;
      return untrusted;
    };
    const many = parser();
    many.push(latin1Bytes('*11\r\n'));
    many.next();
    expect(many.protocolError).toBe('ERR Protocol error: unauthenticated multibulk length');
    const long = parser();
    long.push(latin1Bytes('*1\r\n$16385\r\n'));
    long.next();
    expect(long.protocolError).toBe('ERR Protocol error: unauthenticated bulk length');
  });

  it('parses requests before an error, and none after it', () => {
    const { requests, error } = parseText(`${encode(['ping'])}*x\r\n${encode(['ping'])}`);
    expect(requests).toEqual([['ping']]);
    expect(error).toMatch('invalid multibulk length');
  });
});

function split(line: string): string[] | undefined {
  const words = splitInline(latin1Bytes(line), 0, line.length);
  return words?.starts.map((start, index) => latin1(words.bytes, start, words.ends[index]));
}

describe('splitInline', () => {
  it('splits at any run of whitespace', () => {
    expect(split('  set\tkey \v value ')).toEqual(['set', 'key', 'value']);
    expect(split('')).toEqual([]);
    expect(split('   ')).toEqual([]);
  });

  it('supports escapes in double quotes', () => {
    expect(split('a "b c" ""')).toEqual(['a', 'b c', '']);
    expect(split('"\\x00\\xfF\\n\\r\\t\\b\\a\\\\\\"\\q\\xg0"')).toEqual([
      '\x00\xff\n\r\t\b\x07\\"qxg0',
    ]);
  });

  it('supports only an escaped quote in single quotes', () => {
    expect(split("'it\\'s \\n \\x41'")).toEqual(["it's \\n \\x41"]);
  });

  it('lets a quote begin inside a word', () => {
    expect(split('key:"a b"')).toEqual(['key:a b']);
  });

  it('rejects a quote that is unterminated or not followed by whitespace', () => {
    for (const line of ['"a', "'a", '"a"b', "'a'b", 'set """x"""', '"a\\"', "'a\\'"]) {
      expect(split(line), line).toBeUndefined();
    }
  });
});
