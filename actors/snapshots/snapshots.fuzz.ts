/**
 * A server takes, sends, receives and restores snapshots at once, on a disk that fails and
 * completes in any order. Its state is a function of its index, so every byte of a snapshot can be
 * predicted.
 */

import type { ServerSnapshot } from '../../machines/server.js';
import { noConfiguration } from '../../machines/state/configuration.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { Entry } from '../../machines/state/entry.js';
import { Log, type LogBase } from '../../machines/state/log.js';
import type { InstallSnapshotRequest, Message } from '../../machines/state/messages.js';
import { defaultSettings } from '../../machines/state/settings.js';
import { holds, same } from '../../properties/evidence/searches/components/checks.js';
import { ignore, takeSteps } from '../../properties/evidence/searches/components/draws.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { Applier } from '../applying/applier.js';
import type { BytesStateMachine } from '../applying/bytesStateMachine.js';
import { baseAt, SteppedDisk } from '../store/wal/walStore.fuzz.js';
import { walStore } from '../store/wal/walStore.js';
import { entry, identity, nonZeroBytes } from '../testSupport/walHistory.fixture.js';
import { concatChunks } from '../wire/bytes.js';
import { encodeSnapshot } from './snapshotFormat.js';
import { Snapshots } from './snapshots.js';

const stateAt = (index: number): Uint8Array => nonZeroBytes(index, index);
const files: Uint8Array[] = [];
const fileAt = (index: number): Uint8Array =>
  (files[index] ??= concatChunks([
    ...encodeSnapshot({
      base: baseAt(index),
      configuration: noConfiguration,
      sessions: [],
      state: [stateAt(index)],
    }),
  ]));
const chunkBytesMax = 90;
/** What an applied entry with one byte counts towards a budget. */
const entryBytes = 129;
const append = { type: 'AppendEntriesRequest', entries: [entry(1, 1, stateAt(entryBytes))] };

export function playSnapshots(dice: Dice): void {
  const io = new SteppedDisk(dice);
  const [{ clock }, store] = [io, walStore({ disk: io.disk, segmentBytes: 2_048 })];
  io.open(store);
  io.call((done) => store.found(identity, 1, [], done));
  const [budget, requests] = [dice.between(2, 5), new Map<string, InstallSnapshotRequest>()];
  const [stored, chunks] = [[0], [] as InstallSnapshotRequest[]];
  let [index, last, written, viewCount, retryMs, purged, wanted, backlog] = [
    0, 0, 0, 0, 0, 0, 0, 0,
  ];
  let [isStopped, isFailing, isLogFull, isUnsafe] = [false, false, false, false];
  let incoming: { base: LogBase; bytes: Uint8Array; offset: number; isBusy: boolean } | undefined;
  const newest = () => stored.toSorted((a, b) => b - a)[0]!;
  const write = (entries: Entry[], base?: LogBase) =>
    store.append({
      number: ++written,
      currentTerm: 1,
      votedFor: 'a',
      isVote: false,
      entries,
      base,
    });
  const stateMachine: BytesStateMachine = {
    apply: () => index++,
    stateReports: {
      logBudget: () => ({
        entries: 1e6,
        bytes: 1e6,
        ...dice.pick([{ entries: budget }, { bytes: budget * entryBytes }]),
      }),
      replayCostFactor: () => 9,
      snapshotNeed: (covered) => (isUnsafe ? 'unsafe' : covered < wanted ? 'due' : undefined),
    },
    snapshot() {
      holds('one snapshot is taken at a time', ++viewCount > 0 && !snapshots.isBusy && !isStopped);
      const [state, fails] = [stateAt(index), io.faultOf('snapshot')];
      return (function* () {
        yield state;
        if (fails) throw new Error('the view fails');
      })();
    },
    restore(parts, state = concatChunks([...parts])) {
      const expected = [stateAt((index = state.length)), false];
      same('a running server restores an intact state', [state, isStopped], expected);
    },
  };
  const stop = (): void => {
    isStopped = true;
    snapshots.stop();
  };
  const post = (event: ServerEvent): void => {
    holds('a stopped server is silent', !isStopped, event);
    if (event.type === 'chunkStored') [incoming!.offset, incoming!.isBusy] = [event.offset, false];
    if (event.type === 'snapshotFailed' && event.to !== undefined) requests.delete(event.to);
    else if (event.type === 'snapshotFailed') {
      const rule = 'a transfer fails for a cause';
      holds(rule, incoming!.bytes !== fileAt(event.base.index) || io.faultCount > 0);
      incoming = undefined;
    }
    if (event.type !== 'snapshotTaken' && event.type !== 'snapshotStored') return;
    const { base } = event.snapshot;
    same(
      'an announced snapshot is durable and intact',
      io.disk.image('durable').get(io.filesLike(new RegExp(`${base.stampMs}.snap`, 'u'))[0]!),
      fileAt(base.index),
    );
    stored.push(base.index);
    if (event.type === 'snapshotTaken') return void (isFailing = false);

    incoming = undefined;
    last = base.index;
    write([], base);
    snapshots.restore(base);
    same('a received snapshot is the newest', snapshots.newestIndex, last);
  };
  const applier = new Applier({
    stateMachine,
    encodeValue: () => stateAt(0),
    onApplied: ignore,
    monotonicMs: () => 0,
  });
  const snapshots: Snapshots = new Snapshots({
    store,
    stateMachine,
    clock,
    applier,
    post,
    settings: { ...defaultSettings, chunkBytesMax },
    turnLimits: { restoredBytesPerTurnMax: dice.pick([30, 999]) },
    send(to, message) {
      const chunk = message as InstallSnapshotRequest;
      const expected = [requests.get(to)?.base, requests.get(to)?.offset, false];
      same('only the latest request is served', [chunk.base, chunk.offset, isStopped], expected);
      requests.delete(to);
      chunks.push(chunk);
    },
    emit(event) {
      if (event.type === 'snapshotFailed' && event.during === 'taking')
        [isFailing, retryMs] = [true, clock.monotonicMs() + 1_000];
    },
    onEntriesReplaced: ignore,
    onRestored: () =>
      same('the newest snapshot is restored', [index, applier.lastApplied], [last, last]),
    onLogFull: (isFull) => (isLogFull = isFull),
    onFailed(error) {
      holds(
        'only a failed restore stops a server',
        snapshots.isRestoring && io.faultCount > 0 && !isStopped,
        error,
      );
      stop();
    },
  });
  const request = (to: string, base: number, offset: number): void => {
    requests.set(to, { base: baseAt(base), offset } as InstallSnapshotRequest);
    snapshots.send({ type: 'sendChunk', to, message: requests.get(to)! });
  };
  const apply = (): void => {
    if (isStopped || snapshots.isRestoring || incoming) return;
    const next = entry(++last, 1, stateAt(1));
    write([next]);
    applier.apply({ entryAt: () => next } as unknown as Log, last);
    const [count, { entries }] = [viewCount, applier.appliedSinceSnapshot];
    same('the log since the snapshot is counted', entries, index - newest());
    const isDue = entries >= budget || newest() < wanted;
    const may = !isUnsafe && !snapshots.isBusy && clock.monotonicMs() >= retryMs;
    snapshots.takeIfDue();
    if (!snapshots.purge.isPending)
      same('a snapshot starts when it is due', viewCount > count, isDue && may);
    const expected = !isUnsafe && isFailing && entries >= 2 * budget;
    same('failing snapshots bound the log', isLogFull, expected);
  };
  const receive = (): void => {
    if (isStopped || incoming?.isBusy) return;
    if (incoming === undefined || dice.oneIn(9)) {
      const [file, at] = [fileAt(last + 2), dice.between(0, fileAt(last + 2).length - 1)];
      const bad = [
        fileAt(last + 1),
        file.slice(0, at),
        file.with(at, ~file[at]!),
        concatChunks([file, stateAt(1)]),
      ];
      incoming = {
        base: baseAt(last + 2),
        bytes: dice.oneIn(3) ? dice.pick(bad) : file,
        offset: 0,
        isBusy: true,
      };
    }
    const [{ base, bytes, offset }, end] = [
      incoming,
      incoming.offset + dice.pick([chunkBytesMax, 999]),
    ];
    incoming.isBusy = true;
    snapshots.receive({
      type: 'storeChunk',
      base,
      offset,
      bytes: bytes.slice(offset, end),
      isLast: end >= bytes.length,
    });
  };
  const verify = (): void => {
    io.run(dice.pick([0, 1, 3, 9]));
    for (const { base, offset, bytes, isLast } of chunks.splice(0)) {
      const [file, end] = [fileAt(base.index), offset + chunkBytesMax];
      const expected = [file.slice(offset, end), end >= file.length];
      same('a chunk is part of its snapshot', [bytes, isLast], expected);
    }
    const isBehind = dice.oneIn(2);
    const message = append as unknown as Message;
    backlog = isBehind || snapshots.isRestoring ? backlog + 1 : 0;
    same('unapplied entries are bounded', snapshots.admit(message, isBehind), backlog <= budget);
  };
  takeSteps(dice, 30, verify, {
    apply: () => dice.list(1, 4, apply),
    receive,
    wait: () => clock.advance(dice.pick([200, 500])),
    send: (base = dice.pick(stored.slice(-2))) =>
      base > 0 &&
      !isStopped &&
      request(
        dice.pick(['b', 'c']),
        base,
        dice.pick([0, 0, 90, Math.max(0, fileAt(base).length - 90), 999]),
      ),
    purge: () =>
      index > 0 && !isStopped && dice.oneIn(3) && snapshots.purge.request((purged = index)),
    change(odds = dice.pick([0, 0, 2, 8])) {
      io.faultOf = (file) =>
        odds > 0 && file.startsWith('snapshot') && dice.oneIn(odds) && 'ENOSPC';
      [isUnsafe, wanted] = [dice.oneIn(8), dice.oneIn(4) ? index : 0];
      if (!isStopped) snapshots.takeIfDue();
    },
    stepDown() {
      snapshots.onLeadershipLost();
      requests.clear();
    },
  });
  const settle = () =>
    dice.list(16, 16, () => {
      clock.advance(200);
      io.run();
    });
  if (!isStopped && dice.oneIn(2)) {
    [io.faultOf, isUnsafe] = [() => false, false];
    snapshots.takeIfDue();
    settle();
    same(
      'all work ends once the disk works',
      [
        snapshots.isBusy,
        !!incoming?.isBusy,
        isLogFull,
        newest() >= wanted,
        snapshots.purge.status.purgedIndex,
        clock.timers,
      ],
      [false, false, false, true, purged, 0],
    );
    holds('a purge takes a snapshot', newest() >= purged);
    if (io.faultCount === 0) same('each request is served', requests.size, 0);
    const context = { installation: { state: 'waiting', base: baseAt(1) }, commitIndex: 1 };
    if (dice.oneIn(2)) snapshots.endUnusedTransfers({ context } as ServerSnapshot);
    else {
      snapshots.onLeadershipGained();
      snapshots.onLeadershipLost();
    }
    io.run();
    same('transfers end with a role', [io.filesLike(/part$/u), io.disk.openFiles.size], [[], 2]);
    for (const name of io.filesLike(/snap$/u))
      if (dice.oneIn(2)) io.disk.truncate(name, dice.between(0, 90));
      else io.disk.overwrite(name, dice.between(0, 99), Uint8Array.of(255, 254, 253));
    for (const isRepaired of newest() > 0 ? [false, true] : []) {
      chunks.length = 0;
      request('b', newest(), fileAt(newest()).length - 1);
      settle();
      const actual = [chunks.length, clock.timers];
      same('a damaged snapshot is replaced, and never completed', actual, [Number(isRepaired), 0]);
    }
  }
  stop();
  snapshots.takeIfDue();
  io.run();
  same(
    'a stop frees everything',
    [io.filesLike(/part$/u), io.disk.openFiles.size, clock.timers],
    [[], 2, 0],
  );
}
