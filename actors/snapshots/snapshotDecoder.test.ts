/** Tests that the decoder rejects corrupt and malformed snapshots. */
import { describe, expect, it } from 'vitest';
import { slow } from '../../testSupport/sampling.js';
import {
  concatBytes,
  decodeInChunks,
  encodedSnapshot,
  snapshotContent,
} from '../../testSupport/snapshots/writtenSnapshot.js';
import { sessionLimits } from '../applying/sessions.js';
import { SnapshotDamaged, SnapshotDecoder } from './snapshotDecoder.js';
import {
  encodeSnapshot,
  FrameWriter,
  frameCrc,
  sectionCodes,
  snapshotFormat,
} from './snapshotFormat.js';

const smallSnapshot = encodedSnapshot(snapshotContent(Uint8Array.of(1, 2, 3)));

function decodeError(bytes: Uint8Array): SnapshotDamaged {
  try {
    decodeInChunks(bytes);
  } catch (error) {
    if (error instanceof SnapshotDamaged) return error;
    throw error;
  }
  throw new Error('the snapshot was accepted');
}

/** Builds a stream of these frames, with valid CRCs. */
function buildStream(
  ...frames: readonly (readonly [code: number, body: Uint8Array])[]
): Uint8Array {
  const [prologue] = encodeSnapshot(snapshotContent());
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
  return concatBytes([prologue!, ...parts]);
}

/** Splits a snapshot into its frames. */
function framesOf(bytes: Uint8Array): (readonly [number, Uint8Array])[] {
  const frames: (readonly [number, Uint8Array])[] = [];
  for (let offset = snapshotFormat.prologueBytes; offset < bytes.length;) {
    const length = Buffer.from(bytes).readUInt32LE(offset);
    frames.push([bytes[offset + 4]!, bytes.subarray(offset + 9, offset + 9 + length)]);
    offset += 9 + length;
  }
  return frames;
}

describe('a corrupt snapshot', () => {
  it('is detected when it is truncated at any byte', () => {
    for (let end = 0; end < smallSnapshot.length; end++)
      expect(() => decodeInChunks(smallSnapshot.subarray(0, end)), `${end} bytes`).toThrow(
        SnapshotDamaged,
      );
  });

  it('is detected when any bit is flipped', slow, () => {
    for (let bit = 0; bit < smallSnapshot.length * 8; bit++) {
      const corrupted = smallSnapshot.slice();
      corrupted[bit >> 3]! ^= 1 << (bit & 7);
      expect(() => decodeInChunks(corrupted), `bit ${bit}`).toThrow(SnapshotDamaged);
    }
  });

  it('is detected when it has trailing bytes', () => {
    expect(decodeError(Buffer.concat([smallSnapshot, smallSnapshot])).problem).toBe(
      'more bytes follow the end',
    );
    expect(decodeError(Buffer.concat([smallSnapshot, Uint8Array.of(0)])).offset).toBe(
      smallSnapshot.length,
    );
  });

  it('is detected when intact frames are missing, duplicated or swapped', () => {
    const frameBytes = snapshotFormat.bodyBytesMax;
    const state = new Uint8Array(3 * frameBytes).map((_, offset) =>
      Math.floor(offset / frameBytes),
    );
    const chunks = [...encodeSnapshot(snapshotContent(state))];
    const [stateFrame1, stateFrame2, stateFrame3] = [chunks[4]!, chunks[5]!, chunks[6]!];
    const before = chunks.slice(0, 4);
    const after = chunks.slice(7);
    for (const middle of [
      [stateFrame1, stateFrame3],
      [stateFrame1, stateFrame2, stateFrame2, stateFrame3],
      [stateFrame2, stateFrame1, stateFrame3],
      [],
    ]) {
      const damage = decodeError(Buffer.concat([...before, ...middle, ...after]));
      expect(damage.problem).toContain('its CRC-32 is wrong');
    }
  });

  it('is detected when it is spliced from two snapshots', () => {
    const other = encodedSnapshot({
      ...snapshotContent(Uint8Array.of(9)),
      base: { index: 8_000, term: 80, stampMs: 8 },
    });
    const [ours, theirs] = [[...framesOf(smallSnapshot)], [...framesOf(other)]];
    const sizes = ours.map(([, body]) => 9 + body.length);
    const beforeState = 8 + sizes[0]! + sizes[1]! + sizes[2]!;
    expect(theirs.length).toBe(ours.length);
    const mixed = Buffer.concat([
      smallSnapshot.subarray(0, beforeState),
      other.subarray(beforeState),
    ]);
    expect(decodeError(mixed).problem).toContain('its CRC-32 is wrong');
  });

  it('is reported with the offset and the problem', () => {
    const corrupted = smallSnapshot.slice();
    corrupted[smallSnapshot.length - 20]! ^= 1;
    const damage = decodeError(corrupted);
    expect(damage.code).toBe('RAFT_STORE_DAMAGED');
    expect(damage.offset).toBe(smallSnapshot.length - 9 - 8 - 9 - 3);
    expect(damage.message).toBe(
      `the snapshot is damaged: byte ${damage.offset}: section 4: its CRC-32 is wrong`,
    );
    expect(decodeError(smallSnapshot.subarray(0, -1)).problem).toBe('its end is missing');
  });

  it('makes every later call throw the same error', () => {
    const decoder = new SnapshotDecoder({ head: () => {}, state: () => {} });
    expect(() => decoder.push(new Uint8Array(8))).toThrow('this is not a snapshot');
    expect(() => decoder.push(smallSnapshot)).toThrow('this is not a snapshot');
    expect(() => decoder.finish()).toThrow('this is not a snapshot');
  });

  it('is not decoded further after the listener throws', () => {
    const decoder = new SnapshotDecoder({
      head: () => {},
      state() {
        throw new Error('a state of another service');
      },
    });
    expect(() => decoder.push(smallSnapshot)).toThrow('a state of another service');
    expect(() => decoder.finish()).toThrow('a state of another service');
  });
});

describe('a malformed snapshot with valid checksums', () => {
  const [headBody, configurationBody, sessionsBody, stateBody, endBody] = framesOf(
    smallSnapshot,
  ).map(([, body]) => body) as [Uint8Array, Uint8Array, Uint8Array, Uint8Array, Uint8Array];
  const headFrame = [sectionCodes.head, headBody] as const;
  const configurationFrame = [sectionCodes.configuration, configurationBody] as const;
  const sessionsFrame = [sectionCodes.sessions, sessionsBody] as const;
  const stateFrame = [sectionCodes.state, stateBody] as const;
  const endFrame = [sectionCodes.end, endBody] as const;
  const withExtraByte = (body: Uint8Array) => Buffer.concat([body, Uint8Array.of(0)]);
  const oversizedConfiguration = Array.from({ length: 17 }, () => [
    sectionCodes.configuration,
    new Uint8Array(snapshotFormat.bodyBytesMax),
  ]) as (readonly [number, Uint8Array])[];
  const manySessions = new Uint8Array(4).fill(0xff);

  it('is built by a helper that matches the encoder', () => {
    expect(buildStream(headFrame, configurationFrame, sessionsFrame, stateFrame, endFrame)).toEqual(
      smallSnapshot,
    );
  });

  it.each([
    ['section 2 cannot follow section 0', [configurationFrame]],
    ['section 1 cannot follow section 1', [headFrame, headFrame]],
    [
      'section 2 cannot follow section 3',
      [headFrame, configurationFrame, sessionsFrame, configurationFrame],
    ],
    [
      'section 3 cannot follow section 4',
      [headFrame, configurationFrame, sessionsFrame, stateFrame, sessionsFrame],
    ],
    ['section 6 cannot follow section 1', [headFrame, [6, headBody]]],
    ['section 0 cannot follow section 1', [headFrame, [0, headBody]]],
    ['1 bytes after the head', [[sectionCodes.head, withExtraByte(headBody)]]],
    ['unexpected end in a field of 8 bytes', [[sectionCodes.head, headBody.subarray(0, 30)]]],
    ['a configuration of more than 1048576 bytes', [headFrame, ...oversizedConfiguration]],
    [
      'JSON',
      [headFrame, [sectionCodes.configuration, Uint8Array.of(0x7b)], sessionsFrame, stateFrame],
    ],
    [
      `4294967295 sessions exceed the limit of ${sessionLimits.sessionsMax}`,
      [headFrame, configurationFrame, [sectionCodes.sessions, manySessions]],
    ],
    [
      '1 bytes after the end',
      [headFrame, configurationFrame, [sectionCodes.sessions, withExtraByte(sessionsBody)]],
    ],
    ['the end of the sessions is missing', [headFrame, configurationFrame, stateFrame]],
    ['the end of the sessions is missing', [headFrame, configurationFrame, endFrame]],
    ['bytes, where', [headFrame, configurationFrame, sessionsFrame, endFrame]],
    [
      'bytes, where',
      [
        headFrame,
        configurationFrame,
        sessionsFrame,
        stateFrame,
        [sectionCodes.end, withExtraByte(endBody)],
      ],
    ],
  ] as [string, (readonly [number, Uint8Array])[]][])('is rejected: %s', (message, frames) => {
    expect(decodeError(buildStream(...frames)).problem).toContain(message);
  });

  it('is rejected on an oversized frame length, before the body arrives', () => {
    const bytes = buildStream([sectionCodes.head, headBody]).slice(
      0,
      snapshotFormat.prologueBytes + 9,
    );
    bytes[10] = 1; // a length above 65,536
    const decoder = new SnapshotDecoder({ head: () => {}, state: () => {} });
    expect(() => decoder.push(bytes)).toThrow('where 65536 are allowed');
  });

  it('is rejected with a remedy if its format is newer', () => {
    const frames = new FrameWriter();
    const decoder = new SnapshotDecoder({ head() {}, state() {} });
    decoder.push(frames.prologue({ ...snapshotFormat, version: 2 }));
    expect(() => {
      for (const bytes of frames.section(1, [new Uint8Array(8)])) decoder.push(bytes);
    }).toThrow(/^the snapshot was written by a newer release .*its format is 2/u);
  });
});

it('accepts a configuration of exactly the largest size', () => {
  const frames = framesOf(smallSnapshot).slice(0, -1);
  const padded = Buffer.alloc(snapshotFormat.configurationBytesMax, ' ');
  padded.set(frames[1]![1]);
  const writer = new FrameWriter();
  const decoder = new SnapshotDecoder({ head() {}, state() {} });
  decoder.push(writer.prologue(snapshotFormat));
  for (const [section, bytes] of frames.with(1, [sectionCodes.configuration, padded]))
    for (const frame of writer.section(section, [bytes])) decoder.push(frame);
  for (const frame of writer.end(sectionCodes.end)) decoder.push(frame);
  expect(() => decoder.finish()).not.toThrow();
});
