import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { type ContentsApp, type LinesApp, linesOf, type MapReduceApp } from '../app.js';
import { type Assignment, RecordFailure } from '../job/assignment.js';
import { examplePlan } from '../job/examplePlan.fixture.js';
import { JobFolder } from '../job/jobFolder.js';
import { LastGasp } from './nodeLastGasp.js';
import { mapTask, type TaskSurroundings } from './nodeMapTask.js';

const input = 'one\ntwo\nthree\nfour\n';
const two = { from: 4, to: 8 };
const token = 7;
/** A buffer size that spills after every pair. */
const hardlyAny = 1;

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

type Given = Partial<Assignment> & Partial<TaskSurroundings>;

/** Runs a map task and returns the pairs that it wrote. */
async function mapped(app: MapReduceApp, given: Given = {}): Promise<string[]> {
  const { bytesMax = 1e6, lastGasp, leftOut = [], isCareful = false } = given;
  const files = [{ name: 'f', bytes: input.length }];
  const plan = { ...examplePlan({ reduceCount: 2, inFolder }), files };
  const begun = { stage: 'mapping', task: 0, token, plan, maps: [], reduces: [] } as const;
  await mapTask({ ...begun, leftOut, isCareful }, { app, folder, bytesMax, lastGasp });
  const names = readdirSync(folder.path).filter((name) => name.startsWith('mr-'));
  const texts = names.map((name) => readFileSync(path.join(folder.path, name), 'utf8'));
  return texts.flatMap((text) => text.split('\n').slice(0, -1)).sort();
}

/** Runs a map task and returns its error. */
function flawOf(app: MapReduceApp, given?: Given): Promise<unknown> {
  return mapped(app, given).then(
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
function* withoutTwo(lines: Iterable<string>): Generator<readonly [string, number]> {
  for (const line of lines) yield [line, line === 'two' ? fails() : 1];
}

describe('a map task', () => {
  it('writes the same pairs whether it reads lines or contents', async () => {
    const map = (_: string, contents: string) => [...linesOf(contents)].map(pairOf);
    const pairOf = (line: string) => [line, 1] as const;
    const wanted = ['four\t1', 'one\t1', 'three\t1', 'two\t1'];
    expect(await mapped({ map, reduce })).toEqual(wanted);
    expect(await mapped(lineByLine)).toEqual(wanted);
  });

  it('fails if its map emits after returning, and throws from that emit', async () => {
    let told: unknown;
    const map: ContentsApp<number>['map'] = (_, contents, emit) => {
      setImmediate(() => {
        try {
          emit(contents, 1);
        } catch (error) {
          told = error;
        }
      });
    };
    const flaw = await flawOf({ map, reduce });
    expect(String(flaw)).toContain('after it had returned: it must await');
    expect(String(told)).toBe(String(flaw));
  });

  it.each<[string, LinesApp<number>['map']]>([
    ['throws', (_, lines) => [...withoutTwo(lines)]],
    ['returns a generator', (_, lines) => withoutTwo(lines)],
    ['is asynchronous', async (_, lines) => [...withoutTwo(lines)]],
    [
      'emits an invalid pair',
      (_, lines, emit) => {
        for (const line of lines) emit(line, line === 'two' ? Number.NaN : 1);
      },
    ],
  ])('names the line if its map %s', async (_, map) => {
    const flaw = await flawOf({ ...lineByLine, map });
    expect(flaw).toBeInstanceOf(RecordFailure);
    expect(flaw).toMatchObject({ record: two });
  });

  it('skips the records that it is given', async () => {
    const app: LinesApp<number> = { ...lineByLine, map: (_, lines) => withoutTwo(lines) };
    expect(await mapped(app, { leftOut: [two] })).toEqual(['four\t1', 'one\t1', 'three\t1']);
  });

  it.each<[string, Partial<LinesApp<number>>, number]>([
    ['the partitioner during a spill', { partition: fails }, hardlyAny],
    ['the comparator', { compare: fails, partition: () => 0 }, 600],
    ['the partitioner at the end', { partition: fails }, 1e6],
  ])('blames no line for an error in %s', async (_, rest, bytesMax) => {
    const flaw = await flawOf({ ...lineByLine, ...rest }, { bytesMax });
    expect(flaw).toMatchObject({ message: 'no good' });
    expect(flaw).not.toBeInstanceOf(RecordFailure);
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
    expect(await flawOf(app, { bytesMax: hardlyAny })).toMatchObject({ record: two });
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
    const flaw = await flawOf(app, { bytesMax: hardlyAny });
    expect(flaw).toMatchObject({ code: 'EISDIR' });
    expect(flaw).not.toBeInstanceOf(RecordFailure);
  });

  it.each([
    [false, []],
    [true, [0, 4, 8, 14, undefined]],
  ])(
    'writes a last gasp before each line only when tracking records: %s',
    async (isCareful, all) => {
      const noted: (number | undefined)[] = [];
      class Noted extends LastGasp {
        override note(record: { readonly from: number }): void {
          noted.push(record.from);
        }
        override forget(): void {
          noted.push(undefined);
        }
      }
      await mapped(lineByLine, { isCareful, lastGasp: new Noted(-1) });
      expect(noted).toEqual(all);
    },
  );
});
