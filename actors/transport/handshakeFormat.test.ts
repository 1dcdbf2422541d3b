import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sample } from '../../properties/search/fastCheckRuns.js';
import { slow } from '../../testSupport/sampling.js';
import { ByteWriter } from '../wire/bytes.js';
import { WireError } from '../wire/wireError.js';
import {
  connectionKinds,
  decodeHello,
  decodeReply,
  encodeHello,
  encodeReply,
  type HandshakeReply,
  type Hello,
} from './handshakeFormat.js';

const version = fc.integer({ min: 0, max: 255 });
const name = fc.string({ unit: 'grapheme', maxLength: 64 });
const level = fc.integer({ min: 0, max: 2 ** 32 - 1 });

const hellos: fc.Arbitrary<Hello> = fc.record({
  lowestVersion: version,
  highestVersion: version,
  kind: fc.constantFrom(...connectionKinds),
  clusterId: name,
  serverId: name,
  storeId: name,
  receiverId: name,
  recoveryEpoch: fc.maxSafeNat(),
  featureLevel: level,
  token: name,
  founding: name,
  address: name,
  configurationIndex: fc.maxSafeNat(),
  wallMs: fc.maxSafeNat(),
});

const replies: fc.Arbitrary<HandshakeReply> = fc.oneof(
  fc.record({
    type: fc.constant('accepted' as const),
    version,
    serverId: name,
    storeId: name,
    recoveryEpoch: fc.maxSafeNat(),
    featureLevel: level,
  }),
  fc.record({ type: fc.constant('refused' as const), reason: name }),
  fc.record({
    type: fc.constant('refused' as const),
    reason: name,
    cause: fc.constant('removed' as const),
  }),
);

function bytesOf(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  write(writer);
  return writer.finish();
}

const helloBytes = (hello: Hello) => bytesOf((writer) => encodeHello(writer, hello));
/** The address fields of a server whose membership has never changed. */
const noAddress = { address: '', configurationIndex: 0 };
const emptyNonceBytes = 4;
/** The time, and the count of skipped entries and the nonce after it. */
const timeBytes = 8 + 1 + emptyNonceBytes;
const addressAndTimeBytes = ({ address }: Hello) =>
  bytesOf((writer) => writer.text(address)).length + 8 + timeBytes;
const replyBytes = (reply: HandshakeReply) => bytesOf((writer) => encodeReply(writer, reply));

describe('the two frames of a handshake', () => {
  it('round-trip', async () => {
    await fc.assert(
      fc.property(hellos, replies, (hello, reply) => {
        expect(decodeHello(helloBytes(hello))).toEqual(hello);
        expect(decodeReply(replyBytes(reply))).toEqual(reply);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('carry skipped entries', () => {
    const skips = [
      { index: 7, bindsReceiver: true },
      { index: 2 ** 40, bindsReceiver: false },
    ];
    const hello = { ...sample(hellos, { seed: 1, numRuns: 1 })[0]!, skips };
    expect(decodeHello(helloBytes(hello))).toEqual(hello);
  });

  it('ignore trailing fields from later versions', async () => {
    await fc.assert(
      fc.property(hellos, replies, fc.uint8Array(), (hello, reply, trailing) => {
        expect(decodeHello(Uint8Array.of(...helloBytes(hello), ...trailing))).toEqual(hello);
        expect(decodeReply(Uint8Array.of(...replyBytes(reply), ...trailing))).toEqual(reply);
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('use defaults for the fields that older releases omit', () => {
    const current = sample(hellos, { seed: 1, numRuns: 1 })[0]!;
    const withoutTime = { ...current, wallMs: 0 };
    expect(decodeHello(helloBytes(current).subarray(0, -timeBytes))).toEqual(withoutTime);
    const hello = { ...withoutTime, ...noAddress };
    const bytes = helloBytes(hello);
    expect(decodeHello(bytes.subarray(0, bytes.length - addressAndTimeBytes(hello)))).toEqual(
      hello,
    );
    const older = { ...hello, founding: '' };
    expect(decodeHello(helloBytes(older).subarray(0, -addressAndTimeBytes(older) - 4))).toEqual(
      older,
    );
    const removed = { type: 'refused', reason: 'gone', cause: 'removed' } as const;
    const { cause: _, ...withoutCause } = removed;
    expect(decodeReply(replyBytes(removed).subarray(0, -1))).toEqual(withoutCause);
  });

  it('are rejected if they are truncated or random', slow, async () => {
    await fc.assert(
      fc.property(hellos, replies, fc.nat(), fc.uint8Array(), (hello, reply, cut, random) => {
        const [encodedHello, encodedReply] = [helloBytes(hello), replyBytes(reply)];
        const lengthWithoutAddress = encodedHello.length - addressAndTimeBytes(hello);
        const founding = bytesOf((writer) => writer.text(hello.founding));
        const length = cut % encodedHello.length;
        const validLengths = [
          encodedHello.length - emptyNonceBytes,
          encodedHello.length - emptyNonceBytes - 1,
          encodedHello.length - timeBytes,
          lengthWithoutAddress,
          lengthWithoutAddress - founding.length,
        ];
        if (!validLengths.includes(length))
          expect(() => decodeHello(encodedHello.subarray(0, length))).toThrow(WireError);
        const end = encodedReply.length - (reply.type === 'refused' ? 1 : 0);
        expect(() => decodeReply(encodedReply.subarray(0, cut % end))).toThrow(WireError);
        expect(() => decodeHello(random)).toThrow(WireError);
        expect(() => decodeReply(random)).toThrow(WireError);
      }),
      { seed: 1, numRuns: 200 },
    );
  });
});

it('a refusal names the other cluster, and unknown codes are refused', () => {
  const [replyWriter, helloWriter] = [new ByteWriter(), new ByteWriter()];
  const refusal = { type: 'refused', reason: 'no', cause: 'otherCluster', clusterId: 'x' } as const;
  encodeReply(replyWriter, refusal);
  encodeHello(helloWriter, sample(hellos, { seed: 1, numRuns: 1 })[0]!);
  expect(decodeReply(replyWriter.finish())).toEqual(refusal);
  expect(() => decodeReply(replyWriter.finish().with(0, 9))).toThrow('not a handshake');
  expect(() => decodeReply(replyWriter.finish().with(4, 9))).toThrow('unknown reply code');
  expect(() => decodeHello(helloWriter.finish().with(6, 9))).toThrow('unknown connection kind');
});
