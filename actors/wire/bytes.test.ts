import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ByteReader, ByteWriter } from './bytes.js';

type Value =
  | { type: 'u8' | 'u32' | 'u53'; value: number }
  | { type: 'bytes'; value: Uint8Array }
  | { type: 'text'; value: string };

const values: fc.Arbitrary<Value[]> = fc.array(
  fc.oneof(
    fc.record({ type: fc.constant('u8' as const), value: fc.nat(0xff) }),
    fc.record({ type: fc.constant('u32' as const), value: fc.nat(0xffffffff) }),
    fc.record({ type: fc.constant('u53' as const), value: fc.maxSafeNat() }),
    fc.record({ type: fc.constant('bytes' as const), value: fc.uint8Array({ maxLength: 200 }) }),
    fc.record({ type: fc.constant('text' as const), value: fc.string({ unit: 'grapheme' }) }),
  ),
);

function write(writer: ByteWriter, { type, value }: Value): void {
  if (type === 'bytes') writer.bytes(value);
  else if (type === 'text') writer.text(value);
  else writer[type](value);
}

function read(reader: ByteReader, { type, value }: Value): number | string | Uint8Array {
  return type === 'bytes' ? reader.bytes(value.length) : reader[type]();
}

describe('bytes', () => {
  it('round-trip with any initial capacity', async () => {
    await fc.assert(
      fc.property(values, fc.nat(64), (written, capacity) => {
        const writer = new ByteWriter(capacity);
        for (const value of written) write(writer, value);
        const reader = new ByteReader(writer.finish());
        for (const value of written) expect(read(reader, value)).toEqual(value.value);
        expect(reader.remaining).toBe(0);
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  it('are little endian', () => {
    const writer = new ByteWriter();
    writer.u32(0x04030201);
    writer.u53(2 ** 40 + 5);
    expect([...writer.finish()]).toEqual([1, 2, 3, 4, 5, 0, 0, 0, 0, 1, 0, 0]);
  });

  it('are discarded by a reset', () => {
    const writer = new ByteWriter(4);
    writer.bytes(new Uint8Array(3_000_000).fill(7));
    writer.reset();
    expect(writer.length).toBe(0);
    writer.u8(1);
    expect([...writer.finish()]).toEqual([1]);
  });

  it('get headroom after a large write, so that the next write does not reallocate', () => {
    const writer = new ByteWriter();
    writer.bytes(new Uint8Array(3_000_000));
    const { buffer } = writer.finish();
    writer.u32(1);
    expect(writer.finish().buffer).toBe(buffer);
    expect(buffer.byteLength).toBeLessThan(4_000_000);
  });

  it('can be inserted before written bytes', () => {
    for (const capacity of [4, 100]) {
      const writer = new ByteWriter(capacity);
      writer.bytes(Uint8Array.of(1, 2, 5));
      writer.insert(2, Uint8Array.of(3, 4));
      writer.u8(6);
      expect([...writer.finish()]).toEqual([1, 2, 3, 4, 5, 6]);
    }
  });

  it('can be overwritten, but only within the written range', () => {
    const writer = new ByteWriter();
    writer.u32(0);
    writer.u8(9);
    writer.u32At(0, 0xfffefdfc);
    expect([...writer.finish()]).toEqual([0xfc, 0xfd, 0xfe, 0xff, 9]);
    expect(() => writer.u32At(2, 1)).toThrow(RangeError);
    expect(() => writer.u32At(-1, 1)).toThrow(RangeError);
  });

  it('reject numbers that a u53 cannot represent', () => {
    const writer = new ByteWriter();
    for (const value of [-1, 0.5, 2 ** 53, Number.NaN, Number.POSITIVE_INFINITY])
      expect(() => writer.u53(value)).toThrow(RangeError);
    expect(writer.length).toBe(0);
  });

  it('are never read past their end', () => {
    const bytes = new Uint8Array(20).fill(1);
    const createReader = () => new ByteReader(bytes, 10, 13);
    expect(() => createReader().u32()).toThrow(RangeError);
    expect(() => createReader().u53()).toThrow(RangeError);
    expect(() => createReader().bytes(4)).toThrow(RangeError);
    expect(() => createReader().text()).toThrow(RangeError);
    expect(() => new ByteReader(bytes, 0, 0).u8()).toThrow(RangeError);
    expect(() => new ByteReader(bytes, 0, 21)).toThrow(RangeError);
    expect(() => new ByteReader(bytes, 5, 4)).toThrow(RangeError);
    const reader = createReader();
    expect(() => reader.bytes(0xffffffff)).toThrow(RangeError);
    expect([reader.offset, reader.remaining]).toEqual([10, 3]);
  });

  it('are views, not copies', () => {
    const bytes = new Uint8Array([1, 2, 3]);
    expect(new ByteReader(bytes, 1).bytes(2).buffer).toBe(bytes.buffer);
  });

  it('reject invalid UTF-8 and numbers above 2^53 - 1', () => {
    const text = new ByteWriter();
    text.u32(2);
    text.bytes(new Uint8Array([0xc3, 0x28]));
    expect(() => new ByteReader(text.finish()).text()).toThrow(RangeError);
    const number = new ByteWriter();
    number.u32(0);
    number.u32(2 ** 21);
    expect(() => new ByteReader(number.finish()).u53()).toThrow(RangeError);
  });

  it('keep a byte order mark in text', () => {
    const writer = new ByteWriter();
    writer.text('\uFEFFa');
    expect(new ByteReader(writer.finish()).text()).toBe('\uFEFFa');
  });
});

it('a writer frees a buffer above 1 MiB after 64 small uses in a row', () => {
  const writer = new ByteWriter();
  const isLargeAfter = (length: number, count: number): boolean => {
    for (let n = 0; n < count; n++) {
      writer.bytes(new Uint8Array(length));
      writer.reset();
    }
    return writer.finish().buffer.byteLength > 2 ** 20;
  };
  for (let n = 0; n < 2; n++)
    expect([isLargeAfter(2 ** 20 + 1, 1), isLargeAfter(1, 63)]).toEqual([true, true]);
  expect(isLargeAfter(2 ** 20, 1)).toBe(false);
});

it.each(['\u007f', '\u0080', 'x'.repeat(65)])('the text %j survives', (text) => {
  const writer = new ByteWriter();
  writer.text(text);
  expect(new ByteReader(writer.finish()).text()).toBe(text);
});

it('a writer keeps a buffer of 1 MiB, whether its uses fill it or are small', () => {
  const writer = new ByteWriter(2 ** 20);
  const { buffer } = writer.finish();
  writer.bytes(new Uint8Array(2 ** 20));
  for (let n = 0; n < 100; n++) writer.reset();
  expect(writer.finish().buffer === buffer).toBe(true);
});
