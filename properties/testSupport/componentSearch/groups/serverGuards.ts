/**
 * Draws the conditions under which a server turns callers away, and what a client does then.
 * Proposals are refused exactly beyond the limits, watchers leave exactly a stale server, a client
 * retries its watch with backoff, and the copy of a waiting call's arguments shares nothing.
 */
import { AdmissionControl } from '../../../../actors/admissionControl.js';
import { copyValue } from '../../../../actors/client/copyValue.js';
import { WatchRequests } from '../../../../actors/client/watchRequests.js';
import { StalenessMonitor } from '../../../../actors/routing/stalenessMonitor.js';
import { backoffMs, defaultTimeoutMs } from '../../../../actors/time/retry.js';
import { whenCancelled } from '../../../../actors/transport/watchCancellation.js';
import { defaultSettings } from '../../../../machines/settings.js';
import { check } from '../../actorSearch/clientWorld.js';
import { ManualClock } from '../../manualClock.js';
import type { Dice } from '../../runs/dice.js';
import { checkSame } from './support.js';

export function playServerGuards(dice: Dice): void {
  admitProposals(dice);
  watchStaleServer(dice);
  retryWatch(dice);
  const value = drawValue(dice, 3);
  checkCopy(value, copyValue(value));
}

function admitProposals(dice: Dice): void {
  const [mebibyte, clock] = [2 ** 20, new ManualClock()];
  const bytesMax = dice.between(1, 6) * mebibyte;
  const control = new AdmissionControl('s', bytesMax);
  const pending: { bytes: number; stampMs: number; settle?: (outcome: any) => void }[] = [];
  const sum = (entries: typeof pending) => entries.reduce((total, { bytes }) => total + bytes, 0);
  let [commitIndex, committedMs] = [0, 0];
  const entryAt = (index: number) => pending[index - commitIndex - 1];
  const context = (): any => ({
    leadership: {},
    commitIndex,
    log: { lastIndex: commitIndex + pending.length, entryAt },
  });
  for (let step = 0; step < 30; step++) {
    clock.advance(dice.pick([0, 0, 1, 500, 2_500]));
    const [before, nowMs] = [context(), clock.monotonicMs()];
    if (pending.length > 0 && dice.oneIn(2)) {
      const { bytes, settle } = pending.shift()!;
      [commitIndex, committedMs] = [commitIndex + 1, nowMs];
      control.onApplied(bytes);
      settle?.({});
    } else {
      const bytes = dice.between(1, 2) * mebibyte;
      control.onProposed(bytes);
      pending.push({
        bytes,
        stampMs: nowMs,
        ...(dice.oneIn(2) && { settle: control.trackOwn(bytes, () => {}) }),
      });
    }
    control.onStep(before, context(), nowMs);
    const ageMs = nowMs - (pending[0]?.stampMs ?? nowMs);
    const isStalled = Math.min(ageMs, nowMs - committedMs) >= 5_000;
    const [isOwn, diskFull] = [dice.oneIn(2), dice.oneIn(8) ? 'full' : undefined];
    const counted = pending.filter(({ settle }) => !isOwn || settle !== undefined);
    const isOverloaded = isStalled || diskFull !== undefined || sum(counted) >= bytesMax;
    const refusalOf = (leadership: any) => control.check(leadership, diskFull, isOwn)?.refusal;
    checkSame(
      'the refusal of a leader',
      refusalOf({}),
      isOverloaded ? 'RAFT_OVERLOADED' : undefined,
    );
    checkSame(
      'the refusal of others',
      refusalOf(dice.pick([undefined, { transfer: {} }])),
      'RAFT_NOT_LEADER',
    );
    const isBehind = sum(pending) > bytesMax || (sum(pending) > 4 * mebibyte && ageMs > 500);
    checkSame(
      'the lag',
      control.isReplicationBehind(context(), clock, bytesMax),
      isBehind && !isStalled,
    );
  }
}

function watchStaleServer(dice: Dice): void {
  const clock = new ManualClock();
  let [silenceMs, rejectedMs] = [0, [] as number[]];
  const context = {
    settings: defaultSettings,
    pace: { pauseMs: 0, crowdMs: 0, silenceMs: 0 },
    get leaderContactMs() {
      return clock.monotonicMs() - silenceMs;
    },
  };
  const actor = { requestClock: clock, snapshot: { context }, knownCommitIndex: 0 };
  const watches = { size: 0, rejectRemote: () => rejectedMs.push(clock.monotonicMs()) > 0 };
  const monitor = new StalenessMonitor(actor as never, clock, watches as never);
  for (let round = 0; round < 3; round++) {
    const [isLeader, isCatchingUp, isCutOff] = [dice.oneIn(4), !dice.oneIn(4), dice.oneIn(3)];
    const [lag, startMs] = [dice.between(0, 1), clock.monotonicMs()];
    Object.assign(actor, { isLeader, isCatchingUp, lastApplied: ++actor.knownCommitIndex - lag });
    [silenceMs, rejectedMs] = [defaultSettings.electionTimeoutMaxMs + Number(isCutOff), []];
    for (const size of dice.list(1, 2, (position) => position + 1)) {
      watches.size = size;
      monitor.onWatch();
    }
    const periodMs = isCutOff ? defaultTimeoutMs : 1_500;
    clock.advance(2 * periodMs);
    const isStale = !isLeader && (isCutOff || (isCatchingUp && lag > 0));
    checkSame(
      'the ends of watches',
      rejectedMs,
      isStale ? [startMs + periodMs, startMs + 2 * periodMs] : [],
    );
    watches.size = 0;
    if (dice.oneIn(2)) monitor.stop();
    else clock.advance(500);
    checkSame('the timers without watchers', clock.timers, 0);
  }
}

function retryWatch(dice: Dice): void {
  const [clock, outcomes] = [new ManualClock(), [] as string[]];
  const inFlight: ((response: any) => void)[] = [];
  const request = (sent: any, respond: (response: any) => void) => {
    inFlight.push(respond);
    whenCancelled(sent, () => inFlight.pop()!({ type: 'notDone' }));
  };
  const watches = new WatchRequests({ port: { request } as never, clock });
  const add = () => watches.add(new Uint8Array(0), ({ type }) => void outcomes.push(type));
  const cancel = add();
  let failures = 0;
  for (const heldMs of dice.list(0, 8, () => dice.pick([0, 0, 999, 1_000]))) {
    clock.advance(heldMs);
    if (heldMs === 1_000) failures = 0;
    inFlight.pop()!({ type: dice.pick(['notDone', 'unknown']) });
    clock.advance(backoffMs('watch', failures++) - 1);
    checkSame('the requests during a backoff', inFlight.length, 0);
    clock.advance(1);
    checkSame('the requests after a backoff', inFlight.length, 1);
  }
  const [type, isCancelled] = [dice.pick(['done', 'threw', 'unknown', undefined]), dice.oneIn(2)];
  if (type !== undefined) inFlight.pop()!({ type });
  if (isCancelled) cancel();
  watches.stop();
  add();
  const ends = type === 'done' || type === 'threw' ? [type] : isCancelled ? [] : ['notDone'];
  checkSame('the outcomes of two watches', outcomes, [...ends, 'notDone']);
  checkSame('the requests and timers after a stop', [inFlight.length, clock.timers], [0, 0]);
}

function drawValue(dice: Dice, depth: number): unknown {
  if (depth === 0) return dice.pick([null, undefined, 1, 'x', Uint8Array.of(1), new ManualClock()]);
  const items = dice.list(0, 3, () => drawValue(dice, dice.between(0, depth - 1)));
  const record = Object.assign(dice.pick([{}, Object.create(null)]), items);
  return dice.pick([items, record, new Set(items), new Map(items.entries())]);
}

function checkCopy(value: any, copy: any): void {
  const isShared = Object(value) !== value || value instanceof ManualClock;
  checkSame('whether a copy shares a value', copy === value, isShared);
  if (isShared) return;
  check(Object.getPrototypeOf(copy) === Object.getPrototypeOf(value), 'a copy has another class');
  const partsOf = (whole: any) => [...(whole.entries?.() ?? Object.entries(whole))].flat();
  const [parts, copies] = [partsOf(value), partsOf(copy)];
  checkSame('the size of a copy', copies.length, parts.length);
  for (const [position, part] of parts.entries()) checkCopy(part, copies[position]);
}
