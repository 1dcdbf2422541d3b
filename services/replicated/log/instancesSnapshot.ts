/**
 * The snapshot format of instances. Servers that have applied the same entries write the same
 * bytes, apart from the error messages of failed instances. A snapshot is written in chunks of
 * about 64 KiB, and consists of UTF-8 lines:
 *
 * - a header: `{"format":"raftchart instances","formatVersion":6,"version":…,"lastNumber":…,
 *   "release":…,"rules":…,"size":…,"charts":…}`. Feature levels 6 to 10 have the formats 2 to 6.
 *   Format 1 lacks `charts`. Below format 4, `release` also encodes the rules
 *   (`semanticsVersions.ts`). Format 5 can have `droppedMessages`, and dead letters as messages.
 * - one line per instance: its address, version and metadata as JSON, a tab, and its state as JSON
 * - from feature level 4 on, one line per receipt, waiting message and message watermark, as an
 *   object with that one field
 * - from feature level 5 on, one such line per history, which depends on the option `history`
 * - from feature level 7 on, lines with the packed receipts of each shard (`ids/receipts.ts`)
 * - from feature level 9 on, one line per key of a rate limit (`rateLedger.ts`)
 * - from feature level 9 on, the records of feeds of changes (`state/feeds.ts`)
 * - a trailer: `{"digest":"…"}`, the digest of all instances
 */

import type { IncrementalRestore } from '../../../actors/applying/stateMachine.js';
import { supports } from '../../../actors/capabilities.js';
import { encoder } from '../../../actors/wire/utf8.js';
import type { Packed } from '../model/packing/pack.js';
import { asBuffer } from '../model/packing/platformBuffer.js';
import { decodeVersions, encodeVersions } from '../model/semanticsVersions.js';
import { Feeds } from '../model/state/feeds.js';
import { isStoredHistory } from '../model/state/histories.js';
import { IdleInstance, recentLengthMax } from '../model/state/idleInstances.js';
import {
  type Activity,
  createInstance,
  emptyList,
  formatDigest,
  type Instance,
  isCount,
  parseAddress,
  serializeHeader,
  type Timer,
} from '../model/state/instance.js';
import {
  type FrozenInstanceStore,
  InstanceStore,
  type StoreCounters,
} from '../model/state/instanceStore.js';
import { isNumberedMessage, isWatermark } from '../model/state/outbox.js';
import { PatchedText, patchedOf } from '../model/state/patchedText.js';
import { isRateRecord } from '../model/state/rateLedger.js';
import { type PackedCharts, StoredCharts } from '../model/state/storedCharts.js';
import { utf8Of } from '../model/state/textSegments.js';
import type { CodeVersions } from '../step/machineVersions.js';

const format = 'raftchart instances';
const chunkLength = 64 * 1024;
/** The maximum length of a line. It is high because timers' events can be as large as commands. */
const lineBytesMax = 512 * 1024 * 1024;

/** Serializes the instances lazily, in chunks. An instance is never split across chunks. */
export function writeInstancesSnapshot(view: FrozenInstanceStore): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => snapshotChunks(view) };
}

function* snapshotChunks(view: FrozenInstanceStore): Generator<Uint8Array> {
  const chunk = new ChunkBuilder();
  for (const line of snapshotLines(view)) {
    if (typeof line === 'string') chunk.addText(line);
    else chunk.addInstance(line);
    if (chunk.length >= chunkLength) yield chunk.take();
  }
  yield chunk.take();
}

/** Collects lines. It copies the UTF-8 of idle and patched states, and encodes the other texts. */
class ChunkBuilder {
  #bytes = new Uint8Array(0);
  #byteLength = 0;
  #text = '';

  get length(): number {
    return this.#byteLength + this.#text.length;
  }

  addText(text: string): void {
    this.#text += text;
  }

  addInstance(instance: Instance): void {
    const state = instance instanceof IdleInstance ? utf8Of(instance.stored) : patchedOf(instance);
    if (state === undefined) return this.addText(`${instanceLine(instance)}\n`);
    this.addText(`${linePrefix(instance)}\t`);
    this.#encodeText(state.byteLength);
    if (state instanceof PatchedText) state.writeUtf8(this.#bytes, this.#byteLength);
    else this.#bytes.set(state, this.#byteLength);
    this.#byteLength += state.byteLength;
    this.addText('\n');
  }

  take(): Uint8Array {
    this.#encodeText(0);
    const chunk = this.#bytes.slice(0, this.#byteLength);
    this.#byteLength = 0;
    return chunk;
  }

  #encodeText(spareBytes: number): void {
    const neededBytes = this.#byteLength + 3 * this.#text.length + spareBytes;
    if (neededBytes > this.#bytes.length) {
      const larger = new Uint8Array(this.#bytes.length + neededBytes);
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    const rest = this.#bytes.subarray(this.#byteLength);
    this.#byteLength += encoder.encodeInto(this.#text, rest).written;
    this.#text = '';
  }
}

function* snapshotLines(store: FrozenInstanceStore): Generator<string | Instance> {
  const { table, version: revision, lastNumber, droppedMessages, lastRestore } = store;
  const { size } = table;
  const { release: machinesVersion, rules: level } = store;
  const formatVersion = formatVersionOf(level);
  const versions =
    formatVersion < 4
      ? { release: encodeVersions(store) }
      : { release: machinesVersion, rules: level };
  const charts = store.charts?.packed;
  const header = {
    format,
    formatVersion,
    version: revision,
    lastNumber,
    ...versions,
    size,
    charts,
  };
  const counters = optionalCounters.flatMap((name) => (store[name] ? [[name, store[name]]] : []));
  const optional = { ...Object.fromEntries(counters), droppedMessages, lastRestore };
  yield `${JSON.stringify({ ...header, ...optional })}\n`;
  yield* table.instances();
  for (const line of store.receipts) yield `${line}\n`;
  for (const message of store.messages) yield `${JSON.stringify({ message })}\n`;
  for (const rate of store.rates) yield `${JSON.stringify({ rate })}\n`;
  for (const watermark of store.watermarks) yield `${JSON.stringify({ watermark })}\n`;
  for (const history of store.histories) yield `${JSON.stringify({ history })}\n`;
  for (const record of store.feeds ?? []) yield `${JSON.stringify(record)}\n`;
  yield `${JSON.stringify({ digest: formatDigest(table.digest) })}\n`;
}

/** Each version of the semantics has a format of its own, so that an earlier release refuses it. */
function formatVersionOf(level: number): number {
  if (supports(level, 'safeCalls')) return 6;
  if (supports(level, 'keptMessages')) return 5;
  if (supports(level, 'inboxes')) return 4;
  if (supports(level, 'rejectionReasons')) return 3;
  return supports(level, 'loggedResults') ? 2 : 1;
}

/** The counters that are left out of the snapshot header if they are 0. */
const optionalCounters = ['upgradedFrom', 'tokenOffset', 'lastMessage'] as const;

export function instanceLine(instance: Instance): string {
  return `${linePrefix(instance)}\t${instance.text}`;
}

export function parseInstanceLine(line: string): Omit<Instance, 'digest'> {
  const tab = line.indexOf('\t');
  return parseInstance(line.slice(0, tab), line.slice(tab + 1));
}

/** Restores a receipt, message, watermark, rate, history or part of a feed, or returns false. */
export function restoreRecord(store: InstanceStore, record: object): boolean {
  const { message, rate, watermark, history } = record as Readonly<Record<string, unknown>>;
  if (isNumberedMessage(message)) store.outbox.restore(message);
  else if (isRateRecord(rate)) store.rates.set(rate);
  else if (isWatermark(watermark)) store.outbox.restoreWatermark(watermark);
  else if (isStoredHistory(history)) store.histories.set(history[0], history[1]);
  else return store.receipts.restore(record) || Feeds.restore(store, record);
  return true;
}

/** Returns the part of an instance's line before the tab: its header and any failure reason. */
function linePrefix(instance: Instance): string {
  const header = serializeHeader(instance);
  if (instance.reason === undefined) return header;
  return `${header.slice(0, -1)},${JSON.stringify(instance.reason)}]`;
}

interface SnapshotHeader extends Omit<StoreCounters, 'charts'> {
  readonly charts?: PackedCharts;
  readonly format: unknown;
  readonly formatVersion: unknown;
  readonly size: number;
}

export class UnreadableSnapshot extends Error {
  constructor(reason: string) {
    super(`The snapshot of the instances cannot be read: ${reason}.`);
    this.name = 'UnreadableInstances';
  }
}

/** Restores a snapshot from chunks of any size. After an error, every call throws that error. */
export class InstancesSnapshotReader implements IncrementalRestore {
  readonly #codeVersions: CodeVersions | undefined;
  readonly #onRestored: (store: InstanceStore) => void;
  readonly #onChunk: ((store: InstanceStore) => void) | undefined;
  readonly #lines = new LineReader(lineBytesMax, (line) => this.#readLine(line));
  #header: SnapshotHeader | undefined;
  #store = new InstanceStore();
  #isComplete = false;
  #error: Error | undefined;

  /**
   * `onRestored` receives the instances once the whole snapshot is verified. Without `releases`,
   * they may belong to any machine. `onChunk` receives the incomplete store after each chunk.
   */
  constructor(
    codeVersions: CodeVersions | undefined,
    onRestored: (store: InstanceStore) => void,
    onChunk?: (store: InstanceStore) => void,
  ) {
    this.#codeVersions = codeVersions;
    this.#onChunk = onChunk;
    this.#onRestored = onRestored;
  }

  push(chunk: Uint8Array): void {
    this.#withStickyError(() => this.#lines.push(chunk));
    this.#onChunk?.(this.#store);
  }

  finish(): void {
    this.#withStickyError(() => {
      if (!this.#isComplete || this.#lines.hasPartialLine)
        throw new UnreadableSnapshot('its end is missing');
    });
    this.#error = new Error('The restore is finished.');
    this.#store.idle.lengthMax = recentLengthMax;
    this.#onRestored(this.#store);
  }

  #withStickyError(step: () => void): void {
    if (this.#error !== undefined) throw this.#error;
    try {
      step();
    } catch (error) {
      this.#error = error as Error;
      throw error;
    }
  }

  #readLine(line: string): void {
    if (this.#isComplete) throw new UnreadableSnapshot('data follows its end');
    if (this.#header === undefined) return this.#readHeader(line);
    const tab = line.indexOf('\t');
    if (tab < 0) {
      const record = parseObject(line);
      if (!restoreRecord(this.#store, record)) this.#readTrailer(record);
      return;
    }
    const header = line.slice(0, tab);
    const fields = parseInstance(header, line.slice(tab + 1));
    const { machine: name } = parseAddress(fields.address);
    // An instance that an upgrade could not take over may belong to a removed machine.
    const isUnknown = !this.#store.logsResults && this.#codeVersions?.hasMachine(name) === false;
    if (isUnknown && fields.failure?.refusedBy === undefined) {
      const remedy = 'which this server does not replicate; add the machine';
      throw new UnreadableSnapshot(`it has instances of ${name}, ${remedy}`);
    }
    // The digest covers the stored header, unless that has a reason, long payload or checkpoint.
    const isHashed =
      fields.failure === undefined && !/"(?:payloadDigest|checkpoint)"/u.test(header);
    this.#store.put(createInstance(fields, isHashed ? header : undefined));
  }

  #readHeader(line: string): void {
    const header = parseObject(line) as SnapshotHeader;
    if (header.format !== format) throw new UnreadableSnapshot('it is not a snapshot of instances');
    if (![1, 2, 3, 4, 5, 6].includes(header.formatVersion as number)) {
      const versions = `${String(header.formatVersion)}, and this release reads 1 to 6`;
      throw new UnreadableSnapshot(`its format is ${versions}; use a newer release`);
    }
    const { version: revision, lastNumber, size } = header;
    const { release: machinesVersion, rules: level } =
      (header.formatVersion as number) >= 4 ? header : decodeVersions(header.release);
    const optionalValues = optionalCounters.map((name) => header[name] ?? 0);
    if (![revision, lastNumber, header.release, level, size, ...optionalValues].every(isCount)) {
      throw new UnreadableSnapshot('its header has an invalid count');
    }
    this.#header = header;
    const charts = header.charts && new StoredCharts(header.charts);
    this.#store = new InstanceStore({ ...header, release: machinesVersion, rules: level, charts });
    // A restored instance is idle at once, so that its string dies young.
    this.#store.idle.lengthMax = 0;
    this.#store.indexFields(this.#codeVersions?.newest.indexes);
  }

  #readTrailer({ digest }: { readonly digest?: unknown }): void {
    const { size } = this.#header!;
    const instances = this.#store.instanceCount;
    if (instances !== size) {
      throw new UnreadableSnapshot(`it has ${instances} instances where ${size} were written`);
    }
    const actualDigest = formatDigest(this.#store.digest);
    if (actualDigest !== digest) {
      throw new UnreadableSnapshot(
        `its state digest is ${actualDigest}, and ${String(digest)} was written`,
      );
    }
    this.#isComplete = true;
  }
}

/** `json` is the header of the instance. */
function parseInstance(json: string, text: string): Omit<Instance, 'digest'> {
  const header = parseObject(json);
  const [address, version, metadata = {}, reason] = Array.isArray(header)
    ? (header as unknown[])
    : [];
  const {
    release: machinesVersion = 1,
    timers = emptyList,
    activities = emptyList,
    failure,
    pause,
    parent,
    calls,
    layout,
  } = metadata as Partial<Instance>;
  const isInstance = typeof address === 'string' && isCount(version) && isCount(machinesVersion);
  const hasFailed = failure !== undefined;
  if (
    !isInstance ||
    !hasTimersAndActivities({ timers, activities }) ||
    (hasFailed && !hasTimersAndActivities(failure)) ||
    (pause !== undefined && !Array.isArray(pause?.inbox)) ||
    (calls !== undefined && !Array.isArray(calls))
  ) {
    throw new UnreadableSnapshot(`${json.slice(0, 60)} is not a valid instance`);
  }
  const fields = {
    address,
    version,
    text,
    release: machinesVersion,
    timers,
    activities,
    pause,
    parent,
    calls,
    layout,
  };
  return hasFailed ? { ...fields, failure, reason: reason as Packed } : fields;
}

function hasTimersAndActivities(value: unknown): boolean {
  const { timers, activities } = Object(value) as Partial<Instance>;
  const areTimers = Array.isArray(timers) && timers.every(isTimer);
  return areTimers && Array.isArray(activities) && activities.every(isActivity);
}

function parseObject(json: string): object {
  try {
    return Object(JSON.parse(json)) as object;
  } catch {
    throw new UnreadableSnapshot(`${json.slice(0, 60)} is not valid JSON`);
  }
}

function isTimer(value: unknown): value is Timer {
  const { dueMs, number, id } = Object(value) as Partial<Timer>;
  return isCount(dueMs) && isCount(number) && (id === undefined || typeof id === 'string');
}

function isActivity(value: unknown): value is Activity {
  const { id, source, number, claim } = Object(value) as Partial<Activity>;
  const isClaimValid = claim === undefined || (isCount(claim.term) && isCount(claim.token));
  return typeof id === 'string' && typeof source === 'string' && isCount(number) && isClaimValid;
}

const newline = 10;
/** Rejects invalid UTF-8, and keeps a leading U+FEFF, which the decoder drops by default. */
const decoderOptions = { fatal: true, ignoreBOM: true };

export class LineReader {
  readonly #lineBytesMax: number;
  readonly #onLine: (line: string) => void;
  readonly #decoder = new TextDecoder('utf-8', decoderOptions);
  #partialLine: Uint8Array[] = [];
  #partialLineBytes = 0;

  constructor(lineBytesMax: number, onLine: (line: string) => void) {
    this.#lineBytesMax = lineBytesMax;
    this.#onLine = onLine;
  }

  get hasPartialLine(): boolean {
    return this.#partialLineBytes > 0;
  }

  /** Calls `onLine` for each completed line. Throws if a line is too long or not UTF-8. */
  push(chunk: Uint8Array): void {
    let from = 0;
    // The `indexOf` of a Buffer is many times faster.
    const view = asBuffer(chunk);
    for (let end = view.indexOf(newline); end >= 0; end = view.indexOf(newline, from)) {
      this.#onLine(this.#decoder.decode(this.#completeLine(chunk.subarray(from, end))));
      from = end + 1;
    }
    if (from === chunk.length) return;
    const part = chunk.slice(from);
    this.#partialLineBytes += part.length;
    if (this.#partialLineBytes > this.#lineBytesMax) {
      throw new RangeError(`a line of more than ${this.#lineBytesMax} bytes`);
    }
    this.#partialLine.push(part);
  }

  #completeLine(last: Uint8Array): Uint8Array {
    if (this.#partialLineBytes === 0) return last;
    const line = new Uint8Array(this.#partialLineBytes + last.length);
    let offset = 0;
    for (const part of [...this.#partialLine, last]) {
      line.set(part, offset);
      offset += part.length;
    }
    this.#partialLine = [];
    this.#partialLineBytes = 0;
    return line;
  }
}
