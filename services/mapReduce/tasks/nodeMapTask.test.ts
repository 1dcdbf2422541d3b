import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import {
  type AppOptions,
  type ArrayReduce,
  type ContentsMap,
  type LinesMap,
  linesOf,
  type MapReduceApp,
} from '../job/app.js';
import { type Assignment, RecordFailure } from '../job/assignment.js';
import { JobFolder } from '../job/jobFolder.js';
import { examplePlan } from '../testSupport/examplePlan.fixture.js';
import { CrashNote } from './nodeCrashNote.js';
import { mapTask, type TaskEnvironment } from './nodeMapTask.js';

const input = 'one\ntwo\nthree\nfour\n';
const two = { from: 4, to: 8 };
const token = 7;
/** A buffer size that spills after every pair. */
const tinyBufferBytes = 1;

const root = mkdtempSync(path.join(tmpdir(), 'raftchart-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));
let inFolder = '';
let folder: JobFolder;
beforeEach(() => {
  inFolder = mkdtempSync(path.join(root, 'job-'));
  writeFileSync(path.join(inFolder, 'f'), input);
  folder = new JobFolder(inFolder, 'name');
  mkdirSync(folder.path);
});

type LinesApp<V extends number> = LinesMap<V> & ArrayReduce<V> & AppOptions<V>;
type TaskOverrides = Partial<Assignment> & Partial<TaskEnvironment>;

/** Runs a map task and returns the pairs that it wrote. */
async function runMapTask(app: MapReduceApp, overrides: TaskOverrides = {}): Promise<string[]> {
  const { bytesMax = 1e6, crashNote, leftOut = [], isCareful = false } = overrides;
  const files = [{ name: 'f', bytes: input.length }];
  const plan = { ...examplePlan({ reduceCount: 2, inFolder }), files };
  const assignment = { stage: 'mapping', task: 0, token, plan, maps: [], reduces: [] } as const;
  await mapTask({ ...assignment, leftOut, isCareful }, { app, folder, bytesMax, crashNote });
  const names = readdirSync(folder.path).filter((name) => name.startsWith('mr-'));
  const texts = names.map((name) => readFileSync(path.join(folder.path, name), 'utf8'));
  return texts.flatMap((text) => text.split('\n').slice(0, -1)).sort();
}

/** Runs a map task and returns its error. */
function errorOf(app: MapReduceApp, overrides?: TaskOverrides): Promise<unknown> {
  return runMapTask(app, overrides).then(
    () => undefined,
    (error: unknown) => error,
  );
}

const reduce = (_: string, values: Iterable<number>) => [...values].length;
const lineByLine: LinesApp<number> = {
  reads: 'lines',
  map(_, lines, emit) {
    for (const line of lines) emit(line, 1);
  },
  reduce,
};
function fails(): number {
  throw new Error('no good');
}
function* failingOnTwo(lines: Iterable<string>): Generator<readonly [string, number]> {
  for (const line of lines) yield [line, line === 'two' ? fails() : 1];
}

describe('a map task', () => {
  it('writes the same pairs whether it reads lines or contents', async () => {
    const map = (_: string, contents: string) => [...linesOf(contents)].map(pairOf);
    const pairOf = (line: string) => [line, 1] as const;
    const expected = ['four\t1', 'one\t1', 'three\t1', 'two\t1'];
    expect(await runMapTask({ map, reduce })).toEqual(expected);
    expect(await runMapTask(lineByLine)).toEqual(expected);
  });

  it('fails if its map emits after returning, and throws from that emit', async () => {
    let emitError: unknown;
    const map: ContentsMap<number>['map'] = (_, contents, emit) => {
      setImmediate(() => {
        try {
          emit(contents, 1);
        } catch (error) {
          emitError = error;
        }
      });
    };
    const failure = await errorOf({ map, reduce });
    expect(String(failure)).toContain('after it had returned: it must await');
    expect(String(emitError)).toBe(String(failure));
  });

  it.each<[string, LinesApp<number>['map']]>([
    ['throws', (_, lines) => [...failingOnTwo(lines)]],
    ['returns a generator', (_, lines) => failingOnTwo(lines)],
    ['is asynchronous', async (_, lines) => [...failingOnTwo(lines)]],
    [
      'emits an invalid pair',
      (_, lines, emit) => {
        for (const line of lines) emit(line, line === 'two' ? Number.NaN : 1);
      },
    ],
  ])('names the line if its map %s', async (_, map) => {
    const failure = await errorOf({ ...lineByLine, map });
    expect(failure).toBeInstanceOf(RecordFailure);
    expect(failure).toMatchObject({ record: two });
  });

  it('skips the records that it is given', async () => {
    const app: LinesApp<number> = { ...lineByLine, map: (_, lines) => failingOnTwo(lines) };
    expect(await runMapTask(app, { leftOut: [two] })).toEqual(['four\t1', 'one\t1', 'three\t1']);
  });

  it.each<[string, Partial<LinesApp<number>>, number]>([
    ['the partitioner during a spill', { partition: fails }, tinyBufferBytes],
    ['the comparator', { compare: fails, partition: () => 0 }, 600],
    ['the partitioner at the end', { partition: fails }, 1e6],
  ])('blames no line for an error in %s', async (_, appOverrides, bytesMax) => {
    const failure = await errorOf({ ...lineByLine, ...appOverrides }, { bytesMax });
    expect(failure).toMatchObject({ message: 'no good' });
    expect(failure).not.toBeInstanceOf(RecordFailure);
  });

  it('still blames the line after a spill', async () => {
    const app: LinesApp<number> = {
      ...lineByLine,
      map(_, lines, emit) {
        for (const line of lines) {
          emit(line, 1);
          if (line === 'two') fails();
        }
      },
    };
    expect(await errorOf(app, { bytesMax: tinyBufferBytes })).toMatchObject({ record: two });
  });

  it('blames no line for an error after the last one, even after a spill', async () => {
    const app: LinesApp<number> = {
      ...lineByLine,
      map(_, lines, emit) {
        emit('count', [...lines].length);
        fails();
      },
    };
    const failure = await errorOf(app, { bytesMax: tinyBufferBytes });
    expect(failure).toMatchObject({ message: 'no good' });
    expect(failure).not.toBeInstanceOf(RecordFailure);
  });

  it('fails if a spill fails, even if its map catches the error', async () => {
    mkdirSync(`${folder.spill(token, 0, 0)}.part`);
    const app: LinesApp<number> = {
      ...lineByLine,
      map(_, lines, emit) {
        for (const line of lines) {
          try {
            emit(line, 1);
          } catch {
            // Like an app that ignores input it cannot handle.
          }
        }
      },
    };
    const failure = await errorOf(app, { bytesMax: tinyBufferBytes });
    expect(failure).toMatchObject({ code: 'EISDIR' });
    expect(failure).not.toBeInstanceOf(RecordFailure);
  });

  it('fails if a value is refused, even if its map catches the error', async () => {
    const map: ContentsMap['map'] = (_, contents, emit) => {
      try {
        emit(contents, new Date(0));
      } catch {
        // Like an app that ignores input it cannot parse.
      }
    };
    expect(String(await errorOf({ map, reduce }))).toContain('is not JSON: an instance of Date');
  });

  it.each([
    [false, []],
    [true, [0, 4, 8, 14, undefined]],
  ])(
    'writes a last note before each line only when tracking records: %s',
    async (isCareful, expectedOffsets) => {
      const offsets: (number | undefined)[] = [];
      class RecordingCrashNote extends CrashNote {
        override write(record: { readonly from: number }): void {
          offsets.push(record.from);
        }
        override clear(): void {
          offsets.push(undefined);
        }
      }
      await runMapTask(lineByLine, { isCareful, crashNote: new RecordingCrashNote(-1) });
      expect(offsets).toEqual(expectedOffsets);
    },
  );
});
