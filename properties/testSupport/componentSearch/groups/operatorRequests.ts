/**
 * Draws what an operator asks of one server. Concurrent backups must read their own views in order
 * and release them. Skipping an entry and an offline recovery must change exactly the documented
 * part of a random folder, or nothing. Settings are refused exactly beyond their bounds.
 */
import { bootstrapServer } from '../../../../actors/bootstrap.js';
import {
  type FolderSurvey,
  surveyFolder,
} from '../../../../actors/membership/inspectDataFolder.js';
import {
  isSoleMember,
  recoverAsSoleMember,
  validateRecovery,
} from '../../../../actors/membership/recovery.js';
import { skipEntry } from '../../../../actors/membership/skipEntry.js';
import {
  BackupRequests,
  type BackupStep,
  encodeBackupRequest,
  viewIdleMs,
} from '../../../../actors/routing/backupRequests.js';
import { walStore } from '../../../../actors/store/wal/walStore.js';
import { proposal } from '../../../../machines/entry.js';
import { defaultSettings, settingsFlaw } from '../../../../machines/settings.js';
import { SectorDisk } from '../../../../sim/disks/disk.js';
import { serverRandom } from '../../../../sim/random.js';
import { check } from '../../actorSearch/clientWorld.js';
import { ManualClock } from '../../manualClock.js';
import type { Dice } from '../../runs/dice.js';
import { checkFields, checkSame, complete, recordOf } from './support.js';

export async function playOperatorRequests(dice: Dice): Promise<void> {
  readBackups(dice);
  pauseForBackup(dice);
  changeSetting(dice);
  await repairFolder(dice);
}

function backupsOf(actor: object) {
  const clock = new ManualClock();
  const backups = new BackupRequests(actor as never, clock);
  const send = (id: string, step: BackupStep, waitMs = 0) =>
    complete<[any]>(clock, waitMs, (done) =>
      backups.handle(encodeBackupRequest({ ...step, id }), done),
    )[0];
  return { clock, backups, send };
}

function readBackups(dice: Dice): void {
  let [chunks, isBroken, openCount] = [[] as number[][], false, 0];
  const freeze = () => {
    const rest = chunks.map((chunk) => Uint8Array.from(chunk)).values();
    const next = () => {
      if (isBroken) throw new Error('broken');
      return rest.next();
    };
    openCount++;
    return {
      base: { index: 3 },
      state: { [Symbol.iterator]: () => ({ next, return: () => openCount-- }) },
    };
  };
  const { clock, backups, send } = backupsOf({
    lastApplied: 3,
    freeze,
    whenApplied: () => () => {},
  });
  const views = new Map<string, { bytes: number[]; offset: number; usedMs: number }>();
  const idleFor = (ms: number) =>
    [...views.keys()].filter((id) => clock.monotonicMs() - views.get(id)!.usedMs >= ms);
  const open = (id: string) => {
    chunks = dice.list(0, 3, () => dice.list(0, 3, () => dice.between(1, 255)));
    views.delete(id);
    if (views.size === 8) views.delete(idleFor(5_000)[0] ?? id);
    checkFields(
      'a new view',
      send(id, { type: 'freeze', index: 3, ms: 0 }),
      views.size < 8 ? { type: 'done', index: 3 } : { type: 'threw' },
    );
    if (views.size < 8)
      views.set(id, { bytes: chunks.flat(), offset: 0, usedMs: clock.monotonicMs() });
  };
  const read = (id: string) => {
    const view = views.get(id);
    const [offset, bytesMax] = [
      (view?.offset ?? 0) + dice.pick([0, 0, 0, 1, -1]),
      dice.between(0, 4),
    ];
    isBroken = offset === 0 && dice.oneIn(8);
    const response = send(id, { type: 'read', offset, bytesMax });
    if (view?.offset !== offset)
      return checkSame('a misplaced read', response.type, offset < 0 ? 'threw' : 'unknown');
    const bytes = Uint8Array.from(view.bytes.splice(0, bytesMax || 1));
    checkFields('a read', response, isBroken ? { type: 'threw' } : { type: 'done', bytes });
    [view.offset, view.usedMs] = [offset + bytes.length, clock.monotonicMs()];
    if (isBroken || bytes.length === 0) views.delete(id);
  };
  const close = (id: string) => {
    views.delete(id);
    checkSame('the end of a backup', send(id, { type: 'close' }).type, 'done');
  };
  const catchUp = (id: string) => {
    const [index, ms] = [dice.between(3, 4), dice.pick([0, 4_999, 9_000])];
    const { type } = send(id, { type: 'catchUp', index, ms }, Math.min(ms, 5_000));
    checkSame('the wait for an index', type, index === 3 ? 'done' : 'notDone');
  };
  const idCount = dice.pick([2, 12]);
  for (let step = 0; step < 50; step++) {
    dice.pick([open, open, open, open, read, read, read, close, catchUp])(
      `v${dice.between(1, idCount)}`,
    );
    if (dice.oneIn(30)) clock.advance(viewIdleMs - dice.between(0, 1));
    for (const id of idleFor(viewIdleMs)) views.delete(id);
    checkSame('the open views', openCount, views.size);
  }
  backups.stop();
  checkSame('the views and timers after a stop', [openCount, clock.timers], [0, 0]);
}

function pauseForBackup(dice: Dice): void {
  const [reason, logsDecisions] = [dice.pick([undefined, undefined, 'deposed']), dice.oneIn(2)];
  let [decisions, isPaused] = [dice.pick([0, 1, 3, Infinity]), false];
  const actor = {
    isLeader: !dice.oneIn(6),
    isStopped: dice.oneIn(6),
    lastIndex: 1,
    lastApplied: 1,
    stateMachine: { lookAhead: logsDecisions || undefined },
    pause: { begin: () => (isPaused = true), end: () => (isPaused = false) },
    flush: () => void actor.lastIndex++,
    read: (done: (reason?: string) => void) => done(reason),
    whenApplied(index: number, done: (reason?: string) => void) {
      actor.lastApplied = index;
      if (decisions-- > 0) actor.lastIndex++;
      done(reason);
    },
  };
  const [{ send }, serves] = [backupsOf(actor), actor.isLeader && !actor.isStopped];
  for (const type of ['pause', 'resume'] as const) {
    const response = send('v', { type, ms: 9 });
    const isDone = serves && (reason === undefined || (type === 'pause' && !logsDecisions));
    checkFields(
      type,
      response,
      isDone ? { type: 'done', index: actor.lastIndex } : { type: 'notDone' },
    );
    checkSame('the pause', isPaused, serves && type === 'pause');
    if (isDone) check(response.index > 1, 'a pause omits a pending entry');
    if (isDone && logsDecisions)
      check(decisions === -1 || decisions === Infinity, 'a pause omits a decision');
  }
}

function changeSetting(dice: Dice): void {
  const { commitNoticeMs, heartbeatMs, electionTimeoutMinMs, electionTimeoutMaxMs } =
    defaultSettings;
  const [name, min, max] = dice.pick([
    ['heartbeatMs', commitNoticeMs, electionTimeoutMinMs / 2],
    ['electionTimeoutMinMs', 2 * heartbeatMs, electionTimeoutMaxMs],
    ['retryMinMs', 1, defaultSettings.retryMaxMs],
    ['bytesPerMessageMax', 1, defaultSettings.bytesInFlightMax],
    ['clockDriftPercentMax', 0, 99],
    ['trailingEntriesMax', 0, Infinity],
    ['trailingBytesMax', 0, Infinity],
  ]);
  for (const value of dice.subset(3, 5, [min - 1, min, max, max + 1, NaN])) {
    const isValid = settingsFlaw({ ...defaultSettings, [name]: value }) === undefined;
    checkSame(`the validity of ${name} ${value}`, isValid, min <= value && value <= max);
  }
}

const succeeds = (start: (done: (error?: Error) => void) => void): Promise<boolean> =>
  new Promise((resolve) => start((error) => resolve(error === undefined)));

const survey = (disk: SectorDisk): Promise<FolderSurvey> =>
  new Promise((resolve, reject) =>
    surveyFolder(disk, (error, found) => (error ? reject(error) : resolve(found!))),
  );

const storeOn = (disk: SectorDisk) => walStore({ disk, segmentBytes: 4096 });

async function repairFolder(dice: Dice): Promise<void> {
  const disk = new SectorDisk((_kind, _file, run) => run(), 'data');
  check(!(await succeeds((done) => skipEntry(disk, 1, done))), 'an empty folder skips an entry');
  const [store, members] = [storeOn(disk), ['a', 'b', 'c'].slice(0, dice.between(1, 3))];
  await bootstrapServer({
    random: serverRandom(1, 0),
    id: 'a',
    cluster: 'c',
    servers: recordOf(members, (id) => `${id}:1`),
    store,
  });
  const entries = dice.list(1, 4, (position) => ({
    ...proposal(
      dice.pick(['command', 'newerCommand', 'level4Command', 'level5Command', 'noOp', 'noOp']),
    ),
    sessionId: dice.pick([0, 7]),
    index: position + 2,
    term: 2,
    stampMs: 9,
  }));
  store.open(() => {});
  store.append({ number: 1, currentTerm: 2, votedFor: 'a', isVote: true, entries });
  store.committed!(dice.between(1, entries.length + 1));
  store.close(() => {});
  const { commitIndex } = await survey(disk);
  const skipped = new Map<number, object>();
  for (const index of dice.list(0, 4, () => dice.between(2, entries.length + 2))) {
    const kind = entries[index - 2]?.kind ?? 'noOp';
    const isAllowed = kind !== 'noOp' || index > commitIndex;
    checkSame(
      'the success of a skip',
      await succeeds((done) => skipEntry(disk, index, done)),
      isAllowed,
    );
    if (isAllowed) skipped.set(index, { index, term: kind === 'noOp' ? 0 : 2, members });
  }
  const found = await survey(disk);
  checkSame('the skipped entries', found.identity.skipped ?? [], [...skipped.values()]);
  for (const { index, kind, sessionId } of entries) {
    const replacement = sessionId === 0 ? 'tick' : 'closeSession';
    checkSame(
      'the kind of an entry',
      found.entries[index - 1]!.kind,
      skipped.has(index) && kind !== 'noOp' ? replacement : kind,
    );
  }
  await recoverFolder(dice, disk, found, members);
}

async function recoverFolder(
  dice: Dice,
  disk: SectorDisk,
  before: FolderSurvey,
  members: string[],
): Promise<void> {
  const serverId = dice.pick(['a', 'c']);
  const flaw = validateRecovery({ ...before, identity: { ...before.identity, serverId } });
  checkSame('the right to recover', flaw === undefined, members.includes(serverId));
  checkSame('the sole membership', isSoleMember(before), members.length === 1);
  const stale = dice.pick([
    undefined,
    undefined,
    { currentTerm: 1 },
    { last: { ...before.last, index: 1 } },
  ]);
  const isDone = await succeeds((done) =>
    recoverAsSoleMember(storeOn(disk), { ...before, ...stale }, done, serverRandom(1, 0)),
  );
  checkSame('the success of a recovery', isDone, stale === undefined);
  const { entries, configuration, currentTerm } = await survey(disk);
  checkSame(
    'the entries before a recovery',
    isDone ? entries.slice(0, -2) : entries,
    before.entries,
  );
  if (!isDone) return;
  checkFields('the mark of a recovery', entries.at(-2), { kind: 'recovery', term: 3, stampMs: 9 });
  checkFields(
    'the recovered server',
    { ...configuration, currentTerm },
    { voters: [['a']], retired: members.slice(1), currentTerm: 3 },
  );
}
