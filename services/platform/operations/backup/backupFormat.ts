/**
 * The format of a backup (docs/internals/formats.md): a header, followed by the interleaved
 * snapshots of the groups' state machines. It uses the checksummed frames of
 * `actors/snapshots/snapshotFormat.ts`.
 */

import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import { ownFeatureLevel } from '../../../../actors/capabilities.js';
import { frameCrc, snapshotFormat } from '../../../../actors/snapshots/snapshotFormat.js';
import { ByteReader, ByteWriter, loadU32 } from '../../../../actors/wire/bytes.js';
import { crc32 } from '../../../../actors/wire/crc32.js';
import { ByteFeed, type ByteParser } from '../../../../actors/wire/incrementalParser.js';
import type { LogBase } from '../../../../machines/state/log.js';

// The magic bytes spell "RBAK" in ASCII.
export const backupFormat = { magic: [0x52, 0x42, 0x41, 0x4b], version: 1 } as const;

/** The section ids. The state of the group at header index `n` is in section `firstGroup + n`. */
export const backupSections = { header: 1, firstGroup: 2, end: 255 } as const;
export const backupGroupsMax = backupSections.end - backupSections.firstGroup;

/** A group in a backup: its name, and the last log entry that its state includes. */
export interface BackupGroup extends LogBase {
  readonly name: string;
}

/** The metadata at the start of a backup. */
export interface BackupHeader {
  /** A random id that identifies the backup. */
  readonly id: string;
  /** `kv` for the key-value store, `program` for any other state machine. */
  readonly service: 'kv' | 'program';
  /** Set if `raftchart serve --machines` or `serveMachines` ran the program. */
  readonly hasMachines?: true;
  /** The feature level that a release needs to read the backup. A held level counts. */
  readonly level: number;
  /** When the state was captured, in ms since 1970. */
  readonly createdMs: number;
  readonly groups: readonly BackupGroup[];
}

/** A backup could not be made, read or restored. */
export class BackupError extends Error {
  /**
   * `BACKUP_INTERRUPTED`: a server or connection failed midway, and a new backup may succeed.
   * `BACKUP_DAMAGED`: the bytes are not a complete backup. `BACKUP_FAILED`: any other cause.
   */
  readonly code: 'BACKUP_INTERRUPTED' | 'BACKUP_DAMAGED' | 'BACKUP_FAILED';

  constructor(code: BackupError['code'], message: string) {
    super(message);
    this.name = 'BackupError';
    this.code = code;
  }
}

const { prologueBytes, frameHeaderBytes, bodyBytesMax } = snapshotFormat;
const headerBytesMax = 1024 * 1024;

/**
 * Decodes a backup from chunks of any size, and buffers only one frame. The backup is known to be
 * complete only after `finish`. After an error, the decoder must not be used again.
 */
export class BackupDecoder {
  readonly #onState: (group: number, chunk: Uint8Array) => void;
  readonly #feed: ByteFeed<never>;
  readonly #headerBytes = new ByteWriter();
  #header: BackupHeader | undefined;
  #frameOffset = 0;
  #length = 0;
  #isComplete = false;

  /**
   * `onState` receives a group's index in the header, and a chunk of that group's state. The chunk
   * is valid only during the call.
   */
  constructor(onState: (group: number, chunk: Uint8Array) => void) {
    this.#onState = onState;
    this.#feed = new ByteFeed(this.#parse());
  }

  push(bytes: Uint8Array): void {
    this.#length += bytes.length;
    this.#feed.push(bytes);
  }

  finish(): BackupHeader {
    if (this.#length === 0) throw new BackupError('BACKUP_DAMAGED', 'the backup is empty');
    if (this.#isComplete) return this.#header!;
    throw new BackupError('BACKUP_DAMAGED', `the backup is truncated after ${this.#length} bytes`);
  }

  #damaged(problem: string): BackupError {
    const message = `the backup is damaged at byte ${this.#frameOffset}: ${problem}`;
    return new BackupError('BACKUP_DAMAGED', message);
  }

  *#parse(): ByteParser<never> {
    let crc = checkPrologue(yield prologueBytes);
    while (!this.#isComplete) {
      this.#frameOffset = this.#feed.offset;
      // Copy the header: it may be a view of a chunk that is reused before the body arrives.
      const frameHeader = new Uint8Array(yield frameHeaderBytes);
      const length = loadU32(frameHeader, 0);
      if (length > bodyBytesMax) throw this.#damaged(`a frame cannot have ${length} bytes`);
      const body = yield length;
      crc = frameCrc(frameHeader, body, crc);
      if (crc !== loadU32(frameHeader, 5)) throw this.#damaged('the checksum is wrong');
      this.#readFrame(frameHeader[4]!, body);
    }
    this.#frameOffset = this.#feed.offset;
    yield 1;
    throw this.#damaged('more bytes follow the end');
  }

  #readFrame(section: number, body: Uint8Array): void {
    if (section === backupSections.header && this.#header === undefined) {
      if (this.#headerBytes.length > headerBytesMax) throw this.#damaged('the header is too long');
      return this.#headerBytes.bytes(body);
    }
    this.#header ??= this.#decodeHeader();
    const group = section - backupSections.firstGroup;
    if (group >= 0 && group < this.#header.groups.length) return this.#onState(group, body);
    const isEnd = section === backupSections.end && body.length === 8;
    if (!isEnd || new ByteReader(body).u53() !== this.#frameOffset)
      throw this.#damaged(`a frame of section ${section} is out of place`);
    this.#isComplete = true;
  }

  #decodeHeader(): BackupHeader {
    const header = parseHeader(this.#headerBytes.finish());
    if (header === undefined) throw this.#damaged('the header is invalid');
    if (header.level > ownFeatureLevel) throw newerReleaseError(`feature level ${header.level}`);
    return header;
  }
}

/** Validates the fixed-size prologue at the start of a backup, and returns its CRC. */
function checkPrologue(prologue: Uint8Array): number {
  const { magic, version } = backupFormat;
  if (magic.some((byte, offset) => prologue[offset] !== byte))
    throw new BackupError('BACKUP_DAMAGED', 'this is not a raftchart backup');
  const foundVersion = loadU32(prologue, magic.length);
  if (foundVersion !== version) throw newerReleaseError(`format version ${foundVersion}`);
  return crc32(prologue);
}

function newerReleaseError(what: string): BackupError {
  const remedy = 'use the release that made it, or a later one';
  return new BackupError(
    'BACKUP_FAILED',
    `this release cannot read a backup of ${what}; ${remedy}`,
  );
}

function parseHeader(bytes: Uint8Array): BackupHeader | undefined {
  try {
    const header = jsonCodec.decode(bytes) as BackupHeader;
    const { id, level, createdMs, groups } = header;
    const isCount = (value: number) => Number.isSafeInteger(value) && value >= 0;
    const isGroup = ({ name, index, term, stampMs }: BackupGroup) =>
      typeof name === 'string' && [index - 1, term - 1, stampMs].every(isCount);
    const isValid = /^\w{1,64}$/u.test(id) && [level, createdMs, groups.length - 1].every(isCount);
    return isValid && groups.every(isGroup) ? header : undefined;
  } catch {
    return undefined;
  }
}
