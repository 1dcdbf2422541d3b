/**
 * A fuzzer that compares a real folder with the simulator's disk, on which all other searches
 * rely. One operation runs at a time, so a seed determines a run.
 */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SectorDisk } from '../../sim/disks/disk.js';
import { Dice } from '../../testSupport/runs/dice.js';
import { Violated } from '../../testSupport/runs/programChecks.js';
import type { Disk, DiskFile, Done, GrowingFile, ReadableFile, Release } from './disk.js';
import { nodeDisk } from './nodeDisk.js';

const operationCount = 16;
/** An operation that takes this long has lost its callback, in ms. */
const hangMs = 60_000;

export async function playFolder(dice: Dice): Promise<void> {
  const seed = dice.between(0, 2 ** 30);
  const root = mkdtempSync(join(tmpdir(), 'raftchart-search-'));
  try {
    const simulated = await outcomesOn(new SectorDisk((_kind, _file, run) => run(), 'a'), seed);
    const real = await outcomesOn(
      nodeDisk(join(root, 'new', 'folder'), () => {}),
      seed,
    );
    const at = simulated.findIndex((outcome, n) => outcome !== real[n]);
    if (at >= 0)
      throw new Violated('Faithful Disk', `operation ${at} gave ${real[at]}, not ${simulated[at]}`);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function outcomesOn(disk: Disk, seed: number): Promise<string[]> {
  const dice = new Dice(seed);
  const lock = () => call<Release>((done) => disk.prepare(done));
  const outcomes: string[] = [];
  const note = async (what: string, result: Promise<unknown>): Promise<void> => {
    const text = await result.then(String, (error: Error & { code?: string }) => error.code);
    outcomes.push(`${what}: ${text}`);
  };
  for (const process of ['first', 'second']) {
    const release = await lock();
    await note('a second lock', lock());
    outcomes.push(`the note: ${disk.progressNote!.read()}`);
    for (const line of ['a longer line', process]) disk.progressNote!.write(line);
    for (let n = 0; n < operationCount / 2; n++) {
      const [kind, name] = [dice.pick(Object.keys(operations)), dice.pick(['a', 'b'])];
      await note(`${kind} ${name}`, operations[kind]!(disk, name, dice));
      await note(`read ${name}`, call<Uint8Array>((done) => disk.read(name, done)).then(digestOf));
      await note(
        'list',
        call<unknown>((done) => disk.list(done)),
      );
    }
    outcomes.push(`the note: ${disk.progressNote!.read()}`);
    disk.progressNote!.remove();
    await call((done) => release(() => done(undefined)));
  }
  return outcomes;
}

type Operation = (disk: Disk, name: string, dice: Dice) => Promise<unknown>;

const operations: Readonly<Record<string, Operation>> = {
  async create(disk, name, dice) {
    const size = dice.pick([2_048, 16_384, 300_000]);
    return writeTo(await call<DiskFile>((done) => disk.create(name, size, done)), dice);
  },
  open: async (disk, name, dice) =>
    writeTo(await call<DiskFile>((done) => disk.open(name, done)), dice),
  replace: (disk, name, dice) => call((done) => disk.replace(name, drawBytes(dice), done)),
  remove: (disk, name) => call((done) => disk.remove(name, done)),
  async grow(disk, name, dice) {
    const file = await call<GrowingFile>((done) => disk.grow('growing', done));
    for (const bytes of dice.list(0, 3, () => drawBytes(dice)))
      await call((done) => file.write(bytes, done));
    if (dice.oneIn(4)) await call((done) => file.abandon(() => done(undefined)));
    else await call((done) => file.commit(name, done));
  },
  async readPart(disk, name, dice) {
    const file = await call<ReadableFile>((done) => disk.openToRead(name, done));
    const [offset, length] = [dice.between(0, file.length), dice.between(0, file.length + 1)];
    const bytes = await call<Uint8Array>((done) => file.read(offset, length, done));
    await call((done) => file.close(() => done(undefined)));
    return digestOf(bytes);
  },
};

/** Mostly appends, as a log does, and sometimes jumps. */
async function writeTo(file: DiskFile, dice: Dice): Promise<void> {
  let offset = 0;
  for (const bytes of dice.list(1, 8, () => drawBytes(dice))) {
    if (dice.oneIn(4)) offset = dice.pick([0, 4_095, 4_096, dice.between(0, 20_000)]);
    await call((done) => file.write(offset, bytes, done));
    offset += bytes.length;
  }
  await call((done) => file.sync(done));
  await call((done) => file.close(done));
}

function drawBytes(dice: Dice): Uint8Array {
  const [length, first] = [dice.pick([1, 100, 100, 4_096, 5_000, 70_000]), dice.between(0, 250)];
  return new Uint8Array(length).map((_, n) => 1 + ((first + n) % 251));
}

function digestOf(bytes: Uint8Array): string {
  return `${bytes.length} bytes, ${createHash('sha256').update(bytes).digest('hex').slice(0, 8)}`;
}

function call<T = void>(start: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('Progress: an operation hangs')), hangMs);
    start((error, result) => {
      clearTimeout(timer);
      if (error === undefined) resolve(result);
      else reject(error);
    });
  });
}
