import { describe, expect, it } from 'vitest';
import { putAllRequest, putRequest, rangeRequest, rangeToRequest, varint } from './grpcMessage.js';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

describe('a varint of protobuf', () => {
  it('has seven bits per byte, lowest first, and a continuation bit on all but the last', () => {
    expect([...varint(0)]).toEqual([0]);
    expect([...varint(127)]).toEqual([127]);
    expect([...varint(128)]).toEqual([0x80, 1]);
    // The example from protobuf's encoding guide.
    expect([...varint(150)]).toEqual([0x96, 0x01]);
    expect([...varint(2 ** 31 - 1)]).toEqual([0xff, 0xff, 0xff, 0xff, 0x07]);
  });
});

describe("a message of etcd's KV service", () => {
  it('carries key and value of a put as fields 1 and 2, after five bytes of gRPC', () => {
    const [prefix, key, value] = ['0000000007', '0a016b', '12027677'];
    expect(hex(putRequest('k', 'vw'))).toBe(`${prefix}${key}${value}`);
  });

  it('carries the length of a long value in more than one byte', () => {
    const [prefix, key, value] = ['0000000132', '0a016b', `12ac02${'78'.repeat(300)}`];
    expect(hex(putRequest('k', 'x'.repeat(300)))).toBe(`${prefix}${key}${value}`);
  });

  it('reads one key without setting serializable, so the read is linearizable', () => {
    const [prefix, key] = ['0000000005', '0a036b6579'];
    expect(hex(rangeRequest('key'))).toBe(`${prefix}${key}`);
  });

  it('puts several keys at once as operations of a transaction', () => {
    const put = (key: string) => `120812060a01${key}120177`;
    expect(hex(putAllRequest(['k', 'l'], 'w'))).toBe(`0000000014${put('6b')}${put('6c')}`);
  });

  it('reads a range of keys', () => {
    expect(hex(rangeToRequest('k', 'm'))).toBe('00000000060a016b12016d');
  });
});
