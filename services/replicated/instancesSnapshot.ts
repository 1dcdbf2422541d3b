/**
 * The snapshot format of instances. Servers that have applied the same entries write the same
 * bytes, apart from the error messages of failed instances. A snapshot is written in chunks of
 * about 64 KiB, and consists of UTF-8 lines:
 *
 * - a header: `{"format":"raftchart instances","formatVersion":1,"version":…,"lastNumber":…,
 *   "release":…,"size":…}`, where `release` also encodes the rules (`rules.ts`)
 * - one line per instance: its address, version and metadata as JSON, a tab, and its state as JSON
 * - a trailer: `{"digest":"…"}`, the digest of all instances
 */
import type { Restoring } from '../../actors/applying/stateMachine.js';
import { LineReader } from './changes/lineReader.js';
import {
  type Activity,
  createInstance,
  digestText,
  headOf,
  type Instance,
  partsOf,
  type Timer,
} from './instance.js';
import type { Packed } from './packing/pack.js';
import { type Counted, type FrozenPopulation, Population } from './population.js';
import type { Releases } from './releases.js';
import { ruledNumber, ruledVersion } from './rules.js';

const format = 'raftchart instances';
const formatVersion = 1;
const sliceLength = 64 * 1024;
/** Limit for one line. Most of it is for timers, whose events can be as large as commands. */
const lineBytesMax = 512 * 1024 * 1024;

const encoder = new TextEncoder();

/** Serializes lazily, as the chunks are pulled. A large instance makes its chunk longer. */
export function writeSnapshot(view: FrozenPopulation): Iterable<Uint8Array> {
  return { [Symbol.iterator]: () => slices(view) };
}

function* slices(view: FrozenPopulation): Generator<Uint8Array> {
  let slice = '';
  for (const line of lines(view)) {
    slice += line;
    if (slice.length < sliceLength) continue;
    yield encoder.encode(slice);
    slice = '';
  }
  yield encoder.encode(slice);
}

function* lines({ table, version, lastNumber, ...ruled }: FrozenPopulation): Generator<string> {
  const { size } = table;
  const release = ruledNumber(ruled);
  yield `${JSON.stringify({ format, formatVersion, version, lastNumber, release, size })}\n`;
  for (const instance of table.instances()) yield `${lineHeadOf(instance)}\t${instance.text}\n`;
  yield `${JSON.stringify({ digest: digestText(table.digest) })}\n`;
}

/** The part of a line before the tab: the instance's header, plus its failure reason if any. */
function lineHeadOf(instance: Instance): string {
  const head = headOf(instance);
  if (instance.reason === undefined) return head;
  return `${head.slice(0, -1)},${JSON.stringify(instance.reason)}]`;
}

interface Head extends Omit<Counted, 'rules'> {
  readonly format: unknown;
  readonly formatVersion: unknown;
  readonly size: number;
}

/** Thrown for a corrupt or unsupported snapshot. */
export class UnreadableInstances extends Error {
  constructor(what: string) {
    super(`The snapshot of the instances cannot be read: ${what}.`);
    this.name = 'UnreadableInstances';
  }
}

/** Restores a snapshot from chunks of any size. After an error, every call throws it again. */
export class SnapshotReader implements Restoring {
  readonly #releases: Releases;
  readonly #finish: (population: Population) => void;
  readonly #lines = new LineReader(lineBytesMax, (line) => this.#read(line));
  #head: Head | undefined;
  #population = new Population();
  #isWhole = false;
  #error: Error | undefined;

  /** `onRestored` receives the instances once the whole snapshot is verified. */
  constructor(releases: Releases, finish: (population: Population) => void) {
    this.#releases = releases;
    this.#finish = finish;
  }

  push(chunk: Uint8Array): void {
    this.#orFail(() => this.#lines.push(chunk));
  }

  finish(): void {
    this.#orFail(() => {
      if (!this.#isWhole || this.#lines.hasRest)
        throw new UnreadableInstances('its end is missing');
    });
    this.#error = new Error('The restore is finished.');
    this.#finish(this.#population);
  }

  #orFail(step: () => void): void {
    if (this.#error !== undefined) throw this.#error;
    try {
      step();
    } catch (error) {
      this.#error = error as Error;
      throw error;
    }
  }

  #read(line: string): void {
    if (this.#isWhole) throw new UnreadableInstances('data follows its end');
    if (this.#head === undefined) return this.#readHead(line);
    const tab = line.indexOf('\t');
    if (tab < 0) return this.#readEnd(line);
    const head = readInstanceHead(line.slice(0, tab));
    const { machine: name } = partsOf(head.address);
    if (!this.#releases.own.machines.has(name)) {
      const remedy = 'which this server does not replicate; add the machine';
      throw new UnreadableInstances(`it has instances of ${name}, ${remedy}`);
    }
    const text = line.slice(tab + 1);
    this.#population.put(createInstance({ ...head, text }));
  }

  #readHead(line: string): void {
    const head = parsed(line) as Head;
    if (head.format !== format) throw new UnreadableInstances('it is not a snapshot of instances');
    if (head.formatVersion !== formatVersion) {
      const versions = `${String(head.formatVersion)}, and this release reads ${formatVersion}`;
      throw new UnreadableInstances(`its format is ${versions}; use a newer release`);
    }
    const { version, lastNumber, release, size } = head;
    if (![version, lastNumber, release, size].every(isCount)) {
      throw new UnreadableInstances('its header has an invalid count');
    }
    this.#head = head;
    this.#population = new Population({ version, lastNumber, ...ruledVersion(release) });
  }

  #readEnd(line: string): void {
    const { digest } = parsed(line) as { readonly digest?: unknown };
    const { size } = this.#head!;
    const { instances } = this.#population;
    if (instances !== size) {
      throw new UnreadableInstances(`it has ${instances} instances where ${size} were written`);
    }
    const own = digestText(this.#population.digest);
    if (own !== digest) {
      throw new UnreadableInstances(
        `its state digest is ${own}, and ${String(digest)} was written`,
      );
    }
    this.#isWhole = true;
  }
}

function readInstanceHead(json: string): Omit<Instance, 'text' | 'digest'> {
  const head = parsed(json);
  const [address, version, waiting = {}, reason] = Array.isArray(head) ? (head as unknown[]) : [];
  const { release = 1, timers = [], activities = [], failure } = waiting as Partial<Instance>;
  const isInstance = typeof address === 'string' && isCount(version) && isCount(release);
  const hasFailed = failure !== undefined;
  if (!isInstance || !isWaiting({ timers, activities }) || (hasFailed && !isWaiting(failure))) {
    throw new UnreadableInstances(`${json.slice(0, 60)} is not a valid instance`);
  }
  const failed = hasFailed ? { failure, reason: reason as Packed } : {};
  return { address, version, release, timers, activities, ...failed };
}

/** Whether `value` has valid `timers` and `activities` arrays. */
function isWaiting(waiting: unknown): boolean {
  const { timers, activities } = Object(waiting) as Partial<Instance>;
  const areTimers = Array.isArray(timers) && timers.every(isTimer);
  return areTimers && Array.isArray(activities) && activities.every(isActivity);
}

function parsed(json: string): object {
  try {
    return Object(JSON.parse(json)) as object;
  } catch {
    throw new UnreadableInstances(`${json.slice(0, 60)} is not valid JSON`);
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isTimer(value: unknown): value is Timer {
  const { dueMs, number, id } = Object(value) as Partial<Timer>;
  return isCount(dueMs) && isCount(number) && (id === undefined || typeof id === 'string');
}

function isActivity(value: unknown): value is Activity {
  const { id, source, number, claim } = Object(value) as Partial<Activity>;
  const isClaimed = claim === undefined || (isCount(claim.term) && isCount(claim.token));
  return typeof id === 'string' && typeof source === 'string' && isCount(number) && isClaimed;
}
