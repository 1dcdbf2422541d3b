import {
  checkFields,
  checkSame,
  complete,
} from '../../properties/evidence/searches/components/checks.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { check } from '../../testSupport/runs/programChecks.js';
import {
  BackupRequests,
  type BackupStep,
  encodeBackupRequest,
  viewIdleMs,
} from './backupRequests.js';

function backupsOf(actor: object) {
  const clock = new ManualClock();
  const backups = new BackupRequests(actor as never, clock);
  const send = (id: string, step: BackupStep, waitMs = 0) =>
    complete<[any]>(clock, waitMs, (done) =>
      backups.handle(encodeBackupRequest({ ...step, id }), done),
    )[0];
  return { clock, backups, send };
}

export function playBackupReads(dice: Dice): void {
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
    featureLevels: { announced: 9 },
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

export function playBackupPause(dice: Dice): void {
  const [reason, logsDecisions] = [dice.pick([undefined, undefined, 'deposed']), dice.oneIn(2)];
  let [decisions, isPaused] = [dice.pick([0, 1, 3, Infinity]), false];
  const actor = {
    isLeader: !dice.oneIn(6),
    isStopped: dice.oneIn(6),
    lastIndex: 1,
    lastApplied: 1,
    stateMachine: { lookAhead: logsDecisions || undefined },
    pause: { begin: () => (isPaused = true), end: () => (isPaused = false) },
    flush: () => {
      actor.lastIndex++;
    },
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
