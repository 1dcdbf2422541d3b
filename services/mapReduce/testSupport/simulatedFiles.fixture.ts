/**
 * The input and files of a simulated job, with injected bad records. Files are in memory that all
 * workers share, and appear atomically.
 */
import { type LinesMap, linesOf, type MapReduceApp } from '../job/app.js';
import { type Assignment, RecordFailure } from '../job/assignment.js';
import { type ByteRange, formatLocation } from '../job/jobPlan.js';
import { CurrentRecord } from '../tasks/currentRecord.js';
import { groupPairs } from '../tasks/keyGroups.js';
import { mergeRuns } from '../tasks/mergeRuns.js';
import { PairBuffer } from '../tasks/pairBuffer.js';
import { type KeyValues, keyOrder, outputLines } from '../tasks/pairLine.js';

const texts = ['a b\na c\na', 'b c\nd', 'a e', 'e\ne e\nf', 'g', 'a h\nh'];

export const inputFiles = texts.map((text, fileIndex) => ({
  name: `f${fileIndex}`,
  bytes: text.length,
}));

/** An input line that makes the map function fail. */
export interface BadRecord {
  readonly file: number;
  readonly line: number;
  /** The map function throws, ends its process, or throws only the first time. */
  readonly kind: 'throws' | 'ends' | 'throwsOnce';
}

/** Simulates a worker process that exits during a map task. */
class ProcessEnded extends Error {}

interface Line extends ByteRange {
  readonly text: string;
}

/** The texts are ASCII, so string offsets are byte offsets. */
function linesIn(file: number): Line[] {
  let to = 0;
  return [...linesOf(texts[file]!)].map((text) => {
    const from = to;
    to = Math.min(texts[file]!.length, from + text.length + 1);
    return { text, from, to };
  });
}

/** All positions at which a bad record can be injected. */
export const inputPositions = [...texts.keys()].flatMap((file) =>
  [...linesIn(file).keys()].map((line) => ({ file, line })),
);

function lineOf({ file, line }: BadRecord): Line {
  return linesIn(file)[line]!;
}

/** The locations of the records that always fail. */
export function fatalLocations(bad: readonly BadRecord[]): string[] {
  const fatal = bad.filter(({ kind }) => kind !== 'throwsOnce');
  const locations = fatal.map((record) =>
    formatLocation({ name: `f${record.file}`, ...lineOf(record) }),
  );
  return [...new Set(locations)].sort();
}

/** The expected output lines, computed sequentially without the given records. */
export function oracle(excluded: readonly string[] = []): string[] {
  const counts = new Map<string, number>();
  for (const file of texts.keys()) {
    for (const { text, from, to } of linesIn(file)) {
      if (excluded.includes(formatLocation({ name: `f${file}`, from, to }))) continue;
      for (const word of text.split(' ')) counts.set(word, (counts.get(word) ?? 0) + 1);
    }
  }
  return [...counts].map(([word, count]) => `${word} ${count}`).sort();
}

const countWords: LinesMap<number> & MapReduceApp<number> = {
  reads: 'lines',
  map(_, lines, emit) {
    for (const line of lines) for (const word of line.split(' ')) emit(word, 1);
  },
  combine: (item, other) => item + other,
  reduce: (_, values) => [...values].reduce((sum, count) => sum + count, 0),
};

export class SimulatedFiles {
  readonly #bad: readonly BadRecord[];
  readonly #thrown = new Set<BadRecord>();
  readonly #runs = new Map<string, Iterable<KeyValues>>();
  readonly #outputs = new Map<string, string>();
  readonly #published = new Map<number, string>();

  constructor(bad: readonly BadRecord[]) {
    this.#bad = bad;
  }

  /** Runs a task. Throws at a bad record: a {@link RecordFailure} if the record is identified. */
  perform(assignment: Assignment): void {
    this[assignment.stage](assignment);
  }

  /** Returns the lines of all outputs, sorted. */
  published(): string[] {
    return [...this.#published.values()].flatMap((text) => text.split('\n').slice(0, -1)).sort();
  }

  mapping({ plan, task, token, leftOut, isCareful }: Assignment): void {
    const options = { app: countWords, parts: plan.reduceCount, bytesMax: 1e6, spill: () => {} };
    const buffer = new PairBuffer(options);
    const record = new CurrentRecord();
    try {
      void countWords.map(`f${task}`, this.#lines(task, leftOut, record), buffer.add);
    } catch (error) {
      // After a process exit, the record is known only if the attempt was tracking records.
      const isKnown = isCareful || !(error instanceof ProcessEnded);
      throw isKnown ? new RecordFailure(error, record.range!) : error;
    }
    buffer.take().forEach((run, part) => this.#runs.set(`${task}-${part}.${token}`, run));
  }

  reducing({ task, token, maps }: Assignment): void {
    const runs = maps.map((mapToken, map) =>
      required(this.#runs.get(`${map}-${task}.${mapToken}`)),
    );
    let text = '';
    for (const { key, reduce } of groupPairs(mergeRuns(runs, keyOrder(countWords)), countWords)) {
      const total = reduce() as number;
      text += [...outputLines(key, total)].join('');
    }
    this.#outputs.set(`${task}.${token}`, text);
  }

  publishing({ reduces }: Assignment): void {
    reduces.forEach((token, task) => {
      this.#published.set(task, required(this.#outputs.get(`${task}.${token}`)));
    });
  }

  *#lines(file: number, leftOut: readonly ByteRange[], record: CurrentRecord): Generator<string> {
    for (const { text, from, to } of linesIn(file)) {
      if (leftOut.some((item) => item.from === from && item.to === to)) continue;
      record.set(from, to);
      this.#failIfBad(file, { text, from, to });
      yield text;
    }
    record.clear();
  }

  /** Fails if the line is a bad record. */
  #failIfBad(file: number, line: Line): void {
    for (const bad of this.#bad) {
      if (bad.file !== file || lineOf(bad).from !== line.from || this.#thrown.has(bad)) continue;
      if (bad.kind === 'ends') throw new ProcessEnded('the process has ended');
      if (bad.kind === 'throwsOnce') this.#thrown.add(bad);
      throw new Error(`bad line: ${line.text}`);
    }
  }
}

function required<T>(file: T | undefined): T {
  if (file === undefined) throw new Error('a file of a winning attempt is missing');
  return file;
}
