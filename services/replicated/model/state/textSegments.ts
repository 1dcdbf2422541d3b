/**
 * Log-structured memory for texts: UTF-8 in large buffers (segments), outside the JavaScript heap.
 *
 * Texts are appended to the open segment. Once the gaps that released texts leave exceed an eighth
 * of the live bytes, the texts of the emptiest segment are moved, and its buffer is used again. The
 * reuse matters, because V8 collects its whole heap after each 64 MiB of new buffers.
 *
 * Invariant: a `StoredText` always reads the same. A released one has a copy of its own.
 */
import { encoder, strictDecoder, transientUtf8Of } from '../../../../actors/wire/utf8.js';

interface Segment {
  readonly bytes: Uint8Array;
  /** The texts in the order of their offsets; undefined for a released one. */
  readonly texts: (StoredText | undefined)[];
  usedBytes: number;
  liveBytes: number;
}

export interface StoredText {
  /** A segment, or a copy that this text does not share. */
  source: Segment | Uint8Array | string;
  /** The index in the segment's `texts`, and the offset in its bytes. */
  position: number;
  offset: number;
  readonly byteLength: number;
}

/** Segments grow with the data, so that a small store stays small. */
const [segmentBytesMin, segmentBytesMax] = [16 * 1024, 1024 * 1024];
/** A longer text gets a buffer of its own, because it could waste much of a segment. */
const sharedBytesMax = segmentBytesMax / 16;
const gapFractionMax = 1 / 8;
const quote = 0x22;

/** The latest text that was added or read, because a step reads its state several times. */
let latest: { readonly stored: StoredText; readonly text: string } | undefined;

export function readText(stored: StoredText): string {
  if (typeof stored.source === 'string') return stored.source;
  if (latest?.stored === stored) return latest.text;
  const decoded = strictDecoder.decode(bytesOf(stored));
  latest = { stored, text: decoded.startsWith('"') ? (JSON.parse(decoded) as string) : decoded };
  return latest.text;
}

/** Returns the stored form of a text that has just been added, so that its string can die young. */
export function storedFormOf(text: string): StoredText | string {
  return latest?.text === text ? latest.stored : text;
}

/** Returns a text's UTF-8, if it is stored as such. The result is valid until the next release. */
export function utf8Of(stored: StoredText): Uint8Array | undefined {
  const bytes = typeof stored.source === 'string' ? undefined : bytesOf(stored);
  return bytes?.[0] === quote ? undefined : bytes;
}

function bytesOf({ source, offset, byteLength }: StoredText): Uint8Array {
  if (source instanceof Uint8Array) return source;
  return (source as Segment).bytes.subarray(offset, offset + byteLength);
}

/** The result is valid until the next call. UTF-8 lacks lone surrogates, so JSON quotes them. */
function encode(text: string): Uint8Array {
  const bytes = transientUtf8Of(text);
  const isLossy = bytes.length > text.length && !text.isWellFormed();
  if (isLossy || text.startsWith('"')) return encoder.encode(JSON.stringify(text));
  return bytes;
}

export class TextSegments {
  readonly #closed = new Set<Segment>();
  #open: Segment | undefined;
  readonly #spareBuffers: Uint8Array[] = [];
  #liveBytes = 0;
  #gapBytes = 0;

  /** The bytes of the texts that have not been released. */
  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** The bytes that released texts still take in segments. */
  get gapBytes(): number {
    return this.#gapBytes;
  }

  add(text: string): StoredText {
    const bytes = encode(text);
    const stored: StoredText = { source: '', position: 0, offset: 0, byteLength: bytes.length };
    this.#liveBytes += bytes.length;
    if (bytes.length > sharedBytesMax) stored.source = new Uint8Array(bytes);
    else this.#append(stored, bytes);
    latest = { stored, text };
    return stored;
  }

  /** Frees a text's space. With `staysInUse`, its copy is outside the heap, which takes longer. */
  release(stored: StoredText, staysInUse: boolean): void {
    const { source: segment, byteLength } = stored;
    this.#liveBytes -= byteLength;
    if (typeof segment === 'string' || segment instanceof Uint8Array) return;
    stored.source = staysInUse ? bytesOf(stored).slice() : readText(stored);
    segment.texts[stored.position] = undefined;
    segment.liveBytes -= byteLength;
    this.#gapBytes += byteLength;
    if (this.#gapBytes > gapFractionMax * this.#liveBytes + this.#open!.bytes.length)
      this.#cleanEmptiest();
  }

  #append(stored: StoredText, bytes: Uint8Array): void {
    let segment = this.#open;
    if (segment === undefined || segment.usedBytes + bytes.length > segment.bytes.length) {
      if (segment !== undefined) this.#closed.add(segment);
      segment = { bytes: this.#takeBuffer(bytes.length), texts: [], usedBytes: 0, liveBytes: 0 };
      this.#open = segment;
    }
    segment.bytes.set(bytes, segment.usedBytes);
    stored.source = segment;
    stored.position = segment.texts.push(stored) - 1;
    stored.offset = segment.usedBytes;
    segment.usedBytes += bytes.length;
    segment.liveBytes += bytes.length;
  }

  #takeBuffer(textBytes: number): Uint8Array {
    const spares = this.#spareBuffers;
    if (spares.length > 0) return spares.pop()!;
    const wantedBytes = Math.max(segmentBytesMin, 16 * textBytes, Math.ceil(this.#liveBytes / 16));
    if (wantedBytes < segmentBytesMax) return new Uint8Array(wantedBytes);
    // Many buffers at once cause only one garbage collection.
    while ((spares.length + 1) * segmentBytesMax <= wantedBytes)
      spares.push(new Uint8Array(segmentBytesMax));
    return spares.pop()!;
  }

  #cleanEmptiest(): void {
    let emptiest: Segment | undefined;
    for (const segment of this.#closed)
      if (emptiest === undefined || usageOf(segment) < usageOf(emptiest)) emptiest = segment;
    const { bytes, texts, usedBytes, liveBytes } = emptiest!;
    this.#closed.delete(emptiest!);
    this.#gapBytes -= usedBytes - liveBytes;
    for (const stored of texts) if (stored !== undefined) this.#append(stored, bytesOf(stored));
    if (bytes.length === segmentBytesMax) this.#spareBuffers.push(bytes);
    this.#spareBuffers.splice(1 + Math.ceil(this.#closed.size / 16));
  }
}

function usageOf({ liveBytes, usedBytes }: Segment): number {
  return liveBytes / (usedBytes || 1);
}
