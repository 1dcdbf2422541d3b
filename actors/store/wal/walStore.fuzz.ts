/**
 * The life of a data folder: interrupted bootstraps, a full or failing disk, abandoned snapshots,
 * purges, reopening and damage. The write-ahead log must recover what a memory store recovers.
 */

import type { LogBase } from '../../../machines/state/log.js';
import {
  codeOrResult,
  holds,
  same,
} from '../../../properties/evidence/searches/components/checks.js';
import {
  drawBytes,
  errorWith,
  ignore,
  takeAny,
  takeSteps,
} from '../../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../../testSupport/manualClock.js';
import type { Dice } from '../../../testSupport/runs/dice.js';
import { CountingDisk, damaged } from '../../testSupport/logFiles.fixture.js';
import { entry, identity } from '../../testSupport/walHistory.fixture.js';
import type { Done } from '../disk.js';
import type { LogStore, Recovered, SnapshotReader, SnapshotWriter } from '../logStore.js';
import { memoryStore } from '../memoryStore.js';
import { encodeIdentity } from './walIdentity.js';
import { walStore } from './walStore.js';

/** A disk whose operations complete in random order, and fail while `faultOf` names a code. */
export class SteppedDisk {
  readonly clock = new ManualClock();
  readonly pending: (() => void)[] = [];
  faultOf: (file: string) => string | false = () => false;
  faultCount = 0;
  readonly disk: CountingDisk = new CountingDisk(
    (_kind, _file, run) => this.pending.push(run),
    'disk',
    (_kind, file) => {
      const code = this.faultOf(file);
      if (code) this.faultCount++;
      return code ? errorWith(code) : undefined;
    },
  );
  readonly #dice: Dice;

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  run(count = 9_999): void {
    for (; count > 0 && this.pending.length + this.clock.deferred > 0; count--) {
      takeAny(this.#dice, this.pending)?.();
      this.clock.turn();
    }
  }

  /** Runs the disk until it is idle, and returns what the operation has passed to its callback. */
  call<T = void>(start: (done: Done<T>) => void): { error: Error | undefined; result: T } {
    const outcomes: { error: Error | undefined; result: T }[] = [];
    start((error, result) => outcomes.push({ error, result }));
    this.run();
    same('an operation calls back once', outcomes.length, 1);
    return outcomes[0]!;
  }

  filesLike(pattern: RegExp): string[] {
    return [...this.disk.image().keys()].filter((name) => pattern.test(name));
  }

  checkClosed(): void {
    const actual = [this.pending, this.disk.openFiles.size, this.filesLike(/part$/u)];
    same('no file stays open', actual, [[], 0, []]);
  }

  open(store: LogStore) {
    return this.call<Recovered>((done) => store.open(done));
  }

  close(store: LogStore): void {
    this.call((done) =>
      store.close(() => {
        this.checkClosed();
        done(undefined);
      }),
    );
  }
}

export const baseAt = (index: number, term = 1): LogBase => ({
  index,
  term,
  stampMs: entry(index, term, new Uint8Array()).stampMs,
});

const essenceOf = ({ currentTerm, votedFor, knownStores, snapshot, entries }: Recovered) => [
  currentTerm,
  votedFor,
  knownStores,
  snapshot,
  entries.filter(({ index }) => index > (snapshot?.index ?? 0)),
];

export function playLogStores(dice: Dice): void {
  const io = new SteppedDisk(dice);
  const wal = walStore({
    disk: io.disk,
    segmentBytes: 2_048,
    segmentRecordsMax: dice.pick([2, 99]),
  });
  const memory = memoryStore({ defer: (run) => io.clock.defer(run) });
  const [stores, failures] = [[wal, memory], [] as Error[]];
  let [written, durable, last, lastTerm, term, committed, covered] = [0, 0, 0, 1, 1, 0, 0];
  let [hasRoom, hasChanged] = [true, false];
  bootstrap(dice, io, wal);
  memory.found(identity, 1, [], ignore);
  const reopen = (): Recovered => {
    memory.close(ignore);
    io.close(wal);
    same('closing completes the writes', durable, written);
    for (const store of stores) {
      store.append({ number: 99, currentTerm: 99, votedFor: 'late', isVote: true, entries: [] });
      store.remember('late', 'late');
    }
    const recovered = io.open(wal).result;
    same('both stores recover the same', essenceOf(recovered), essenceOf(io.open(memory).result));
    // Compaction may delete a commit index that the snapshot implies.
    const actual = [
      Math.max(recovered.commitIndex ?? 0, covered),
      !!recovered.identity?.membersChanged,
    ];
    same('a folder keeps its hints', actual, [Math.max(committed, covered), hasChanged]);
    written = durable = 0;
    wal.listen({
      persisted(number) {
        const rule = 'writes become durable in order';
        holds(rule, number > durable && number <= written && !failures[0]);
        durable = number;
      },
      failed: (error) => failures.push(error),
      room: (isTrue) => (hasRoom = isTrue),
    });
    return recovered;
  };
  const append = (): void => {
    lastTerm = term += dice.between(0, 1);
    const entries = dice.list(1, 3, () =>
      entry(++last, term, drawBytes(dice, [0, 300, 700, 2_100])),
    );
    written++;
    for (const store of stores)
      store.append({
        number: written,
        currentTerm: term,
        votedFor: `s${term}`,
        isVote: true,
        entries,
      });
  };
  const snapshot = (base = baseAt(last, lastTerm), bytes = drawBytes(dice, [9])): void => {
    for (const store of stores) {
      const writer = io.call<SnapshotWriter>((done) => store.createSnapshot(base, done)).result;
      io.call((done) => writer.write(bytes, done));
      io.call((done) => writer.commit(done));
      holds('a committed snapshot is final', !!io.call((done) => writer.write(bytes, done)).error);
      const reader = io.call<SnapshotReader>((done) => store.openSnapshot(base, done)).result;
      const actual = io.call<Uint8Array>((done) => reader.read(0, 99, done)).result;
      same('a snapshot reads back', actual, bytes);
      dice.list(0, 2, () => reader.close());
      holds(
        'another snapshot is missing',
        !!io.call<unknown>((done) => store.openSnapshot({ ...base, term: 0 }, done)).error,
      );
    }
    covered = base.index;
  };
  reopen();
  append();
  takeSteps(dice, 14, () => io.run(dice.between(0, 4)), {
    append,
    snapshot,
    reopen,
    commit: () => wal.committed!((committed = last)),
    compact: (index = dice.between(0, last)) => stores.map((it) => it.compact(index)),
    remember: (id = dice.pick(['a', 'b'])) => stores.map((it) => it.remember(id, `${last}`)),
    changeMembers() {
      hasChanged = true;
      wal.membersChanged!();
    },
    misuse: (store = dice.pick(stores)) =>
      holds(
        'a store is bootstrapped once',
        !!io.call((done) => store.found(identity, 9, [], done)).error,
      ),
    receive() {
      snapshot(baseAt((last += dice.between(1, 2)), (lastTerm = term += dice.between(0, 1))));
      reopen();
    },
    abandon(store = dice.pick(stores), closes = store === wal && dice.oneIn(2)) {
      const { error } = io.call((done) => {
        store.openSnapshot(baseAt(covered, lastTerm), ignore);
        store.createSnapshot(baseAt(999), (failure, writer) => {
          if (failure) return done(failure);
          writer.write(new Uint8Array(1), () => {
            writer.abandon();
            writer.commit(done);
          });
          if (dice.oneIn(2)) writer.abandon();
        });
        io.run(dice.between(0, 3));
        if (closes) reopen();
      });
      same('an abandoned snapshot is gone', [!!error, io.filesLike(/part$/u)], [true, []]);
    },
    fill() {
      io.run();
      [io.faultCount, io.faultOf] = [
        0,
        (file) => file.startsWith('wal') && dice.oneIn(2) && 'ENOSPC',
      ];
      dice.list(1, 3, append);
      io.run();
      if (durable < written) holds('a full disk is reported', !hasRoom);
      [hasRoom, io.faultOf] = [false, () => false];
      wal.findRoom();
      io.run();
      same('writes go on once there is space', [hasRoom, durable, failures], [true, written, []]);
    },
    purge(old = io.filesLike(/^wal/u).slice(0, -1), index = last) {
      const poll = wal.purge!(index);
      for (let polls = 0, it = poll(covered); !it.isDone; it = poll(covered), io.run(2)) {
        holds('a purge ends', polls++ < 300);
        if (covered < (it.neededIndex ?? 0)) snapshot();
      }
      const files = io
        .filesLike(/^wal|snap$/u)
        .filter((it) => old.includes(it) || Number(it.split('-')[2]) < index);
      same('a purge deletes the old files', files, []);
      holds('a purge deletes the entries', reopen().base.index >= index);
    },
  });
  checkDamage(dice, io, reopen());
  [io.faultCount, io.faultOf] = [0, () => dice.oneIn(4) && 'EIO'];
  wal.membersChanged!();
  wal.compact(last);
  dice.list(1, 3, append);
  io.run();
  wal.listen({ persisted: ignore, room: ignore, failed: (error) => failures.push(error) });
  same('each listener learns of an I/O error once', failures.length, 2 * Math.sign(io.faultCount));
  append();
  if (io.faultCount > 0) same('a failed store writes nothing', io.pending, []);
  io.close(wal);
  holds(
    'a closed store takes no snapshot',
    !!io.call<unknown>((done) => wal.createSnapshot(baseAt(1), done)).error,
  );
}

/** Repeats a bootstrap until no operation of it fails. */
function bootstrap(dice: Dice, io: SteppedDisk, store: LogStore): void {
  const [segmentBytes, segmentRecordsMax] = [
    dice.pick([2_047, 2_048, 2 ** 31, 2 ** 32]),
    dice.pick([0, 1, 1.5]),
  ];
  same(
    'limits are validated',
    codeOrResult(() => walStore({ disk: io.disk, segmentBytes, segmentRecordsMax })) !==
      'RangeError',
    segmentRecordsMax === 1 && [2_048, 2 ** 31].includes(segmentBytes),
  );
  for (let hasFailed = true; hasFailed; io.close(store)) {
    const { error, result } = io.open(store);
    const actual = [error, result.identity];
    same('a failed bootstrap leaves an empty folder', actual, [undefined, undefined]);
    const storeId = 'x'.repeat(dice.pick([1, 1, 200, 201]));
    [io.faultCount, io.faultOf] = [0, () => dice.oneIn(9) && 'EIO'];
    io.call((done) =>
      store.found({ ...identity, storeId }, 1, [], (failure) => {
        [hasFailed, io.faultOf] = [io.faultCount > 0 || storeId.length > 200, () => false];
        same('a bootstrap reports its failure', !!failure, hasFailed);
        done(failure);
      }),
    );
  }
}

function checkDamage(dice: Dice, original: SteppedDisk, expected: Recovered): void {
  const intact = original.disk.image();
  for (const kind of dice.subset(3, 3, [
    'bytes',
    'bytes',
    'foreign',
    'group',
    'identity',
    'wal',
    'snapshot',
  ])) {
    const [io, image] = [
      new SteppedDisk(dice),
      new Map(kind === 'bytes' ? damaged(intact, dice) : intact),
    ];
    for (const name of intact.keys()) if (name.startsWith(kind)) image.delete(name);
    if (kind === 'foreign') image.set('identity', encodeIdentity(identity));
    // A log that still has its first entry needs no snapshot.
    if (kind === 'snapshot' && expected.base.index <= 1) continue;
    io.disk.restoreImage(image);
    const store = walStore({ disk: io.disk, segmentBytes: 2_048, group: Number(kind === 'group') });
    const { error, result } = io.open(store);
    if (kind === 'bytes' && !error)
      same('damage is harmless or refused', essenceOf(result), essenceOf(expected));
    else
      same(
        `damage (${kind}) is refused untouched`,
        [error?.name, io.open(store).error?.name, io.disk.image()],
        ['StoreDamaged', 'StoreDamaged', image],
      );
  }
}
