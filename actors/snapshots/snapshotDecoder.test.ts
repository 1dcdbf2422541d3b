/** Tests that the decoder rejects corrupt and malformed snapshots. */
import { describe, expect, it } from 'vitest';
import { content, joined, read, written } from '../../properties/support/writtenSnapshot.js';
import { sessionLimits } from '../applying/sessions.js';
import { SnapshotDamaged, SnapshotDecoder } from './snapshotDecoder.js';
import { encodeSnapshot, frameCrc, section, snapshotFormat } from './snapshotFormat.js';

const small = written(content(Uint8Array.of(1, 2, 3)));

function damageIn(bytes: Uint8Array): SnapshotDamaged {
  try {
    read(bytes);
  } catch (error) {
    if (error instanceof SnapshotDamaged) return error;
    throw error;
  }
  throw new Error('the snapshot was accepted');
}

/** Builds a stream of these frames, with valid CRCs. */
function ofFrames(...frames: readonly (readonly [code: number, body: Uint8Array])[]): Uint8Array {
  const [prologue] = encodeSnapshot(content());
  // Splitting the prologue into a frame header and body yields its plain CRC.
  let crc = frameCrc(prologue!.subarray(0, 5), prologue!.subarray(5), 0);
  const parts = frames.map(([code, body]) => {
    const frame = Buffer.alloc(9 + body.length);
    frame.writeUInt32LE(body.length, 0);
    frame[4] = code;
    crc = frameCrc(frame, body, crc);
    frame.writeUInt32LE(crc, 5);
    frame.set(body, 9);
    return frame;
  });
  return joined([prologue!, ...parts]);
}

/** Splits a snapshot into its frames. */
function framesOf(bytes: Uint8Array): (readonly [number, Uint8Array])[] {
  const frames: (readonly [number, Uint8Array])[] = [];
  for (let at = snapshotFormat.prologueBytes; at < bytes.length; ) {
    const length = Buffer.from(bytes).readUInt32LE(at);
    frames.push([bytes[at + 4]!, bytes.subarray(at + 9, at + 9 + length)]);
    at += 9 + length;
  }
  return frames;
}

describe('a corrupt snapshot', () => {
  it('is detected when it is truncated at any byte', () => {
    for (let end = 0; end < small.length; end++)
      expect(() => read(small.subarray(0, end)), `${end} bytes`).toThrow(SnapshotDamaged);
  });

  it('is detected when any bit is flipped', () => {
    for (let bit = 0; bit < small.length * 8; bit++) {
      const rotten = small.slice();
      rotten[bit >> 3]! ^= 1 << (bit & 7);
      expect(() => read(rotten), `bit ${bit}`).toThrow(SnapshotDamaged);
    }
  });

  it('is detected when it has trailing bytes', () => {
    expect(damageIn(Buffer.concat([small, small])).what).toBe('more bytes follow the end');
    expect(damageIn(Buffer.concat([small, Uint8Array.of(0)])).offset).toBe(small.length);
  });

  it('is detected when intact frames are missing, duplicated or swapped', () => {
    const half = snapshotFormat.bodyBytesMax;
    const state = new Uint8Array(3 * half).map((_, at) => Math.floor(at / half));
    const pieces = [...encodeSnapshot(content(state))];
    const [one, two, three] = [pieces[4]!, pieces[5]!, pieces[6]!];
    const before = pieces.slice(0, 4);
    const after = pieces.slice(7);
    for (const middle of [[one, three], [one, two, two, three], [two, one, three], []]) {
      const damage = damageIn(Buffer.concat([...before, ...middle, ...after]));
      expect(damage.what).toContain('its CRC-32 is wrong');
    }
  });

  it('is detected when it is spliced from two snapshots', () => {
    const other = written({
      ...content(Uint8Array.of(9)),
      base: { index: 8_000, term: 80, stampMs: 8 },
    });
    const [ours, theirs] = [[...framesOf(small)], [...framesOf(other)]];
    const sizes = ours.map(([, body]) => 9 + body.length);
    const beforeState = 8 + sizes[0]! + sizes[1]! + sizes[2]!;
    expect(theirs.length).toBe(ours.length);
    const mixed = Buffer.concat([small.subarray(0, beforeState), other.subarray(beforeState)]);
    expect(damageIn(mixed).what).toContain('its CRC-32 is wrong');
  });

  it('is reported with the offset and the problem', () => {
    const rotten = small.slice();
    rotten[small.length - 20]! ^= 1;
    const damage = damageIn(rotten);
    expect(damage.code).toBe('RAFT_STORE_DAMAGED');
    expect(damage.offset).toBe(small.length - 9 - 8 - 9 - 3);
    expect(damage.message).toBe(
      `the snapshot is damaged: byte ${damage.offset}: section 4: its CRC-32 is wrong`,
    );
    expect(damageIn(small.subarray(0, -1)).what).toBe('its end is missing');
  });

  it('makes every later call throw the same error', () => {
    const decoder = new SnapshotDecoder({ head: () => {}, state: () => {} });
    expect(() => decoder.push(new Uint8Array(8))).toThrow('this is not a snapshot');
    expect(() => decoder.push(small)).toThrow('this is not a snapshot');
    expect(() => decoder.finish()).toThrow('this is not a snapshot');
  });

  it('is not decoded further after the listener throws', () => {
    const decoder = new SnapshotDecoder({
      head: () => {},
      state() {
        throw new Error('a state of another service');
      },
    });
    expect(() => decoder.push(small)).toThrow('a state of another service');
    expect(() => decoder.finish()).toThrow('a state of another service');
  });
});

describe('a malformed snapshot with valid checksums', () => {
  const [headBody, configurationBody, sessionsBody, stateBody, endBody] = framesOf(small).map(
    ([, body]) => body,
  ) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const first = [section.head, headBody] as const;
  const second = [section.configuration, configurationBody] as const;
  const third = [section.sessions, sessionsBody] as const;
  const fourth = [section.state, stateBody] as const;
  const last = [section.end, endBody] as const;
  const long = (body: Uint8Array) => Buffer.concat([body, Uint8Array.of(0)]);
  const megabyte = Array.from({ length: 17 }, () => [
    section.configuration,
    new Uint8Array(snapshotFormat.bodyBytesMax),
  ]) as (readonly [number, Uint8Array])[];
  const manySessions = new Uint8Array(4).fill(0xff);

  it('is built by a helper that matches the encoder', () => {
    expect(ofFrames(first, second, third, fourth, last)).toEqual(small);
  });

  it.each([
    ['section 2 cannot follow section 0', [second]],
    ['section 1 cannot follow section 1', [first, first]],
    ['section 2 cannot follow section 3', [first, second, third, second]],
    ['section 3 cannot follow section 4', [first, second, third, fourth, third]],
    ['section 6 cannot follow section 1', [first, [6, headBody]]],
    ['section 0 cannot follow section 1', [first, [0, headBody]]],
    ['1 bytes after the head', [[section.head, long(headBody)]]],
    ['unexpected end in a field of 8 bytes', [[section.head, headBody.subarray(0, 30)]]],
    ['a configuration of more than 1048576 bytes', [first, ...megabyte]],
    ['JSON', [first, [section.configuration, Uint8Array.of(0x7b)], third, fourth]],
    [
      `4294967295 sessions, where ${sessionLimits.sessionsMax} are allowed`,
      [first, second, [section.sessions, manySessions]],
    ],
    ['1 bytes after the end', [first, second, [section.sessions, long(sessionsBody)]]],
    ['the end of the sessions is missing', [first, second, fourth]],
    ['the end of the sessions is missing', [first, second, last]],
    ['bytes, where', [first, second, third, last]],
    ['bytes, where', [first, second, third, fourth, [section.end, long(endBody)]]],
  ] as [string, (readonly [number, Uint8Array])[]][])('is rejected: %s', (message, frames) => {
    expect(damageIn(ofFrames(...frames)).what).toContain(message);
  });

  it('is rejected on an oversized frame length, before the body arrives', () => {
    const bytes = ofFrames([section.head, headBody]).slice(0, snapshotFormat.prologueBytes + 9);
    bytes[10] = 1; // a length above 65,536
    const decoder = new SnapshotDecoder({ head: () => {}, state: () => {} });
    expect(() => decoder.push(bytes)).toThrow('where 65536 are allowed');
  });

  it('is rejected with a remedy if its format is newer', () => {
    const newer = small.slice();
    newer[4] = 2;
    expect(damageIn(newer).message).toBe(
      'the snapshot is damaged: byte 0: its format is 2, and this release reads 1; use ' +
        'the release that wrote it, or a later one',
    );
  });
});
