/**
 * A receipt records the outcome of a command that has an id. In memory, snapshots and moves it is
 * this big-endian record:
 *
 * | bytes | field                                                              |
 * | ----- | ------------------------------------------------------------------ |
 * | 16    | the hash of the id and the address                                 |
 * | 6, 6  | the timestamp and the index of the log entry                       |
 * | 1, 1  | flags, and the number of outcomes if they are all alike            |
 * | 1, 4  | with `hasDigest`: the version and the hash of the events            |
 * | 4, n  | with `hasDetails`: the length and the JSON of all remaining fields |
 *
 * The JSON begins with `of`, 64 bits of a hash of the address, by which an erasure finds it. An
 * erased record lacks that field.
 */
import { decoder, encoder } from '../../../../../actors/wire/utf8.js';
import { formatDigest } from '../instance.js';
import type { EventOutcome } from '../instanceCommand.js';
import type { EventDigest } from './eventDigest.js';
import { hashOfId, type IdHash } from './idHash.js';

export interface Receipt {
  readonly address: string;
  readonly id: string;
  /** The timestamp of the command's log entry, in ms. */
  readonly at: number;
  readonly index: number;
  readonly outcomes: readonly EventOutcome[];
  readonly created?: true;
  /** Identifies the events, so that a call with other events is not taken for a repetition. */
  readonly digest?: EventDigest;
  /** Set if the last events have no final outcome yet. Repeating the command tries them again. */
  readonly isPartial?: true;
  /** The type of an event that the chart did not know. The receipt lapses once a chart knows it. */
  readonly unknownType?: string;
  /** The outcome of a `start` that had the same id as the events; see `sharedReceipts.ts`. */
  readonly start?: Pick<Receipt, 'index' | 'created'>;
}

/** The length of a record without details. */
export const plainRecordBytes = 30;

/** The length of a digest, which follows the plain record. */
export const digestBytes = 5;

const fields = { at: 16, index: 22, flags: 28, count: 29, version: 30, hash: 31 } as const;
const flags = { isHandled: 1, isCreated: 2, hasDetails: 4, hasDigest: 8 } as const;

/** Returns the length of a record with these flags, up to its details. */
const headBytesOf = (set: number): number =>
  plainRecordBytes + ((set & flags.hasDigest) === 0 ? 0 : digestBytes);

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

const scratch = new Uint8Array(plainRecordBytes + digestBytes);
const plainScratch = scratch.subarray(0, plainRecordBytes);
const scratchView = viewOf(scratch);

const headFields = new Set(['address', 'id', 'at', 'index', 'outcomes', 'created', 'digest']);

/** The result is valid until the next call. */
export function encodeReceipt(hash: IdHash, receipt: Receipt, isErased = false): Uint8Array {
  const { address, at, index, outcomes, created, digest } = receipt;
  const isHandled = outcomes.some((it) => 'handled' in it && it.handled);
  const areAlike =
    outcomes.length <= 0xff &&
    outcomes.every((it) => 'handled' in it && it.handled === isHandled && sizeOf(it) === 1);
  let details: Record<string, unknown> | undefined;
  for (const name of Object.keys(receipt))
    if (!headFields.has(name)) (details ??= {})[name] = receipt[name as keyof Receipt];
  if (!areAlike) (details ??= {})['outcomes'] = outcomes;
  const hasDetails = details !== undefined;
  for (let word = 0; word < 4; word++) scratchView.setInt32(4 * word, hash[word]!);
  setUint48(scratchView, fields.at, at);
  setUint48(scratchView, fields.index, index);
  scratch[fields.flags] =
    (isHandled ? flags.isHandled : 0) |
    (created ? flags.isCreated : 0) |
    (hasDetails ? flags.hasDetails : 0) |
    (digest ? flags.hasDigest : 0);
  scratch[fields.count] = areAlike ? outcomes.length : 0;
  if (digest !== undefined) {
    scratch[fields.version] = digest.version;
    scratchView.setInt32(fields.hash, digest.hash);
  }
  const head = digest === undefined ? plainScratch : scratch;
  if (!hasDetails) return head;
  const json = encoder.encode(
    JSON.stringify(isErased ? details : { of: ownerOf(address), ...details }),
  );
  const record = new Uint8Array(head.length + 4 + json.length);
  record.set(head);
  viewOf(record).setUint32(head.length, json.length);
  record.set(json, head.length + 4);
  return record;
}

export function decodeReceipt(record: Uint8Array, address: string, id: string): Receipt {
  const view = viewOf(record);
  const has = (flag: number): boolean => (record[fields.flags]! & flag) !== 0;
  const length = record[fields.count]!;
  const detailsStart = headBytesOf(record[fields.flags]!) + 4;
  const json = has(flags.hasDetails) ? decoder.decode(record.subarray(detailsStart)) : '{}';
  const { of: _owner, ...details } = JSON.parse(json);
  return {
    address,
    id,
    at: timeAt(view, 0),
    index: getUint48(view, fields.index),
    outcomes: Array.from({ length }, () => ({ handled: has(flags.isHandled) })),
    ...(has(flags.isCreated) && { created: true }),
    ...(has(flags.hasDigest) && {
      digest: { version: record[fields.version]!, hash: view.getInt32(fields.hash) },
    }),
    ...details,
  };
}

function ownerOf(address: string): string {
  const [low, high] = hashOfId(address, '');
  return formatDigest({ low: low!, high: high! });
}

/** Returns what deduplication needs of a receipt: no reply, and no text or data of an error. */
function withoutData(receipt: Receipt): Receipt {
  const outcomes = receipt.outcomes.map((it): EventOutcome => {
    if (!('error' in it)) return { handled: it.handled };
    return {
      error: 'the event was rejected, and its error was erased',
      reason: it.reason ?? 'threw',
    };
  });
  return { ...receipt, outcomes };
}

/** Returns what replaces the record from `start` to `end`, or undefined to keep it. */
export type RecordReplacer = (
  bytes: Uint8Array,
  start: number,
  end: number,
) => Uint8Array | undefined;

/** Returns a function that removes the data from a record, if it belongs to this address. */
export function recordEraser(address: string): RecordReplacer {
  const prefix = encoder.encode(`{"of":"${ownerOf(address)}"`);
  return (bytes, start, end) => {
    const detailsStart = start + headBytesOf(bytes[start + fields.flags]!) + 4;
    if (detailsStart + prefix.length > end) return undefined;
    for (let n = prefix.length - 1; n >= 0; n--)
      if (bytes[detailsStart + n] !== prefix[n]) return undefined;
    const record = bytes.subarray(start, end);
    const view = viewOf(record);
    const hash: IdHash = [view.getInt32(0), view.getInt32(4), view.getInt32(8), view.getInt32(12)];
    return encodeReceipt(hash, withoutData(decodeReceipt(record, address, '')), true).slice();
  };
}

/** Returns the length of the record at an offset, or `Infinity` if the view ends too early. */
export function lengthAt(view: DataView, offset: number): number {
  if (offset + plainRecordBytes > view.byteLength) return Number.POSITIVE_INFINITY;
  const set = view.getUint8(offset + fields.flags);
  const headBytes = headBytesOf(set);
  if ((set & flags.hasDetails) === 0) return headBytes;
  if (offset + headBytes + 4 > view.byteLength) return Number.POSITIVE_INFINITY;
  return headBytes + 4 + view.getUint32(offset + headBytes);
}

export function timeAt(view: DataView, offset: number): number {
  return getUint48(view, offset + fields.at);
}

const sizeOf = (value: object): number => Object.keys(value).length;

function setUint48(view: DataView, offset: number, value: number): void {
  view.setUint16(offset, Math.floor(value / 0x1_0000_0000));
  view.setUint32(offset + 2, value >>> 0);
}

function getUint48(view: DataView, offset: number): number {
  return view.getUint16(offset) * 0x1_0000_0000 + view.getUint32(offset + 2);
}
