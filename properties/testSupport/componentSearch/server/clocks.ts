/**
 * A server's clocks, timers and disk monitor, under jumps of the wall clock, wrong peers, stalls of
 * the process and slow writes. Each reading is compared with the documented rule.
 */

import { DiskWrites } from '../../../../actors/durability/diskWrites.js';
import type { RaftEvent } from '../../../../actors/observing/raftEvents.js';
import { createServerTime } from '../../../../actors/serverTime.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import { entry } from '../../../../actors/testSupport/walHistory.fixture.js';
import { RequestClock } from '../../../../actors/time/requestClock.js';
import { minOf } from '../../../../machines/arrays.js';
import type { ServerEvent } from '../../../../machines/context.js';
import type { Send } from '../../../../machines/effects.js';
import { proposal } from '../../../../machines/entry.js';
import type { AppendEntriesRequest } from '../../../../machines/messages.js';
import { ManualClock } from '../../manualClock.js';
import type { Dice } from '../../runs/dice.js';
import { attempt, drawBytes, holds, ignore, same, takeAny, takeSteps } from './nodeSteps.js';

function startTime(dice: Dice, lastStampMs = () => 0) {
  const host = Object.assign(new ManualClock(), { wallAheadMs: 1e10 });
  const posted: ServerEvent[] = [];
  const emitted: RaftEvent[] = [];
  const post = (event: ServerEvent) => posted.push(event);
  const jumpMaxMs = dice.pick([5_000, 100_000]);
  const random = { integer: (below: number) => below - 1 };
  const time = createServerTime({
    clock: host,
    random,
    jumpMaxMs,
    lastStampMs,
    post,
    emit: (event) => emitted.push(event),
  });
  return { host, posted, post, emitted, jumpMaxMs, time, ...time };
}

export function playWallClock(dice: Dice): void {
  let lastStampMs = 0;
  const { host, clock, clusterTime, emitted, jumpMaxMs } = startTime(dice, () => lastStampMs);
  const peerOffsets = new Map<string, number>();
  let [expectedMs, followsLog, isSkewKnown] = [host.wallMs(), false, false];
  const drawSkew = () =>
    dice.pick([-1, 1]) * (dice.pick([0, 20, 1_000, 5_000, 60_000]) + dice.pick([0, 0, 1]));
  const adopt = (wallMs: number) => ([expectedMs, isSkewKnown] = [wallMs, true]);
  const verify = (): void => {
    const skewMs = Math.abs(host.wallMs() - expectedMs);
    if (skewMs <= 20) [expectedMs, isSkewKnown] = [host.wallMs(), false];
    clock.wallMs();
    same('time follows the cluster and never jumps with the host', clock.wallMs(), expectedMs);
    const jumps = emitted.splice(0).filter(({ type }) => type === 'clockJumped');
    same('a jump is reported once', jumps.length, Number(skewMs > 1_000 && !isSkewKnown));
    isSkewKnown ||= skewMs > 1_000;
  };
  takeSteps(dice, 40, verify, {
    jump: () => (host.wallAheadMs += drawSkew()),
    elect() {
      if (!dice.oneIn(4)) return;
      followsLog = true;
      clusterTime.onLeadershipGained();
    },
    wait() {
      const [ms, skewMs] = [dice.pick([20, 1_000, 9_000]), host.wallMs() - expectedMs];
      const slewMs = Math.abs(skewMs) > jumpMaxMs ? 0 : Math.min(50, ms / 20);
      expectedMs += ms + Math.max(-slewMs, Math.min(slewMs, skewMs));
      host.stall(ms);
    },
    receiveEntry() {
      const [kind, skewMs] = [dice.pick(['command', 'tick', 'noOp', 'configuration']), drawSkew()];
      lastStampMs = expectedMs + skewMs;
      const last = {
        ...proposal(kind),
        index: dice.between(5, 7),
        term: dice.pick([1, 2, 2]),
        stampMs: lastStampMs,
      };
      const message: Partial<AppendEntriesRequest> = { term: 2, leaderCommit: 5, entries: [last] };
      clusterTime.onAppendEntries(message as AppendEntriesRequest);
      if (last.term < 2 || last.index === 5 || (kind !== 'command' && kind !== 'tick')) return;
      followsLog = true;
      if (skewMs > 1_000 || skewMs < -60_000) adopt(lastStampMs);
    },
    shakeHands() {
      const [id, wallMs] = [dice.pick(['a', 'b', 'c']), expectedMs + drawSkew()];
      peerOffsets.set(id, wallMs - host.monotonicMs());
      clusterTime.onPeerTime(id, wallMs);
      const times = [host.wallAheadMs, ...peerOffsets.values()]
        .map((ms) => ms + host.monotonicMs())
        .filter((ms) => ms >= lastStampMs - 5_000);
      const upper = times.filter((ms) => 2 * times.filter((it) => it <= ms).length >= times.length);
      const medianMs = upper.length > 0 ? minOf(upper) : host.wallMs();
      if (!followsLog && Math.abs(medianMs - expectedMs) > 5_000) adopt(medianMs);
    },
  });
}

export function playTimers(dice: Dice): void {
  const { host, timers, posted, emitted } = startTime(dice);
  const armed = new Map<string, { dueMs: number; periodMs: number }>();
  let overdueMs = -Infinity;
  const hasPosted = (type: string) => posted.some((event) => event.type === type);
  const lateMsOf = (name: string) => host.monotonicMs() - (armed.get(name)?.dueMs ?? Infinity);
  const set = (): void => {
    const [timer, minMs] = [dice.pick(['election', 'heartbeat']), dice.pick([20, 40, 100])];
    const maxMs = minMs + dice.pick([0, 20]);
    timers.set({ type: 'setTimer', timer, minMs, maxMs });
    armed.set(timer, { dueMs: host.monotonicMs() + maxMs, periodMs: maxMs });
  };
  const takeFirings = (): void => {
    for (const { type, atMs } of posted.splice(0).filter((it) => it.type.startsWith('timer.'))) {
      holds('a timer fires once and never early', atMs >= (armed.get(type.slice(6))?.dueMs ?? NaN));
      armed.delete(type.slice(6));
    }
  };
  const verify = (): void => {
    host.settle();
    takeFirings();
    for (const name of armed.keys()) holds('a due timer fires', lateMsOf(name) < 0);
    holds('a timer has one callback', host.timers <= 2);
  };
  takeSteps(dice, 60, verify, {
    set,
    wait: () => host.advance(10 * dice.between(1, 6)),
    clear(name = dice.pick(['election', 'heartbeat'])) {
      timers.clear(name);
      armed.delete(name);
    },
    stall() {
      host.stall(10 * dice.between(1, 16));
      const [periodMs, lateMs] = [armed.get('heartbeat')?.periodMs ?? 0, lateMsOf('heartbeat')];
      const isOverdue = lateMs > periodMs / 2 && host.monotonicMs() > overdueMs + periodMs;
      if (isOverdue) overdueMs = host.monotonicMs();
      if (dice.oneIn(2)) same('overdue', timers.checkOverdue(host.monotonicMs()), isOverdue);
      host.wake();
      const overdue = posted.filter(({ type }) => type === 'heartbeatOverdue');
      same('an overdue heartbeat is sent once', overdue.length, Number(isOverdue));
      same('a late election yields', hasPosted('timer.election'), lateMsOf('election') === 0);
      const actual = hasPosted('timer.heartbeat');
      same('a very late heartbeat yields', actual, lateMs >= 0 && lateMs <= periodMs / 2);
      const stalled = [...armed].filter(
        ([name, it]) => lateMsOf(name) > Math.max(49, it.periodMs / 2),
      );
      same('a stall is reported', emitted.splice(0).length, stalled.length);
      takeFirings();
      if (dice.oneIn(2)) set();
    },
    suspend() {
      const resume = timers.suspend();
      if (dice.oneIn(2)) set();
      host.advance(dice.pick([10, 200]));
      same('suspended timers are silent', posted, []);
      resume();
      same('a heartbeat follows a pause', hasPosted('heartbeatOverdue'), armed.has('heartbeat'));
      for (const timer of armed.values()) timer.dueMs = host.monotonicMs() + timer.periodMs;
    },
  });
  host.stall(dice.pick([0, 200]));
  host.wake();
  takeFirings();
  timers.stop();
  set();
  host.settle();
  same('stopped timers do nothing', [host.timers, posted], [0, []]);
}

export function playRequestClock(dice: Dice): void {
  const host = new ManualClock();
  const clock = new RequestClock(host);
  const timeouts: { dueMs: number; cancel: () => void }[] = [];
  let [nowMs, isPaused] = [0, false];
  const verify = (): void => {
    same('pauses do not count', [clock.monotonicMs(), clock.isPaused], [nowMs, isPaused]);
    for (const { dueMs } of timeouts) holds('a timeout fires', nowMs < dueMs + 20);
    same('each timeout has one timer', host.timers, timeouts.length);
  };
  takeSteps(dice, 40, verify, {
    pause: () => clock.setPaused((isPaused = dice.oneIn(2))),
    cancel: () => takeAny(dice, timeouts)?.cancel(),
    wait(ms = dice.pick([10, 30])) {
      host.advance(ms);
      if (!isPaused) nowMs += ms;
    },
    schedule(ms = dice.pick([10, 60])) {
      const fire = (): void => {
        holds('a timeout is not early', clock.monotonicMs() >= timeout.dueMs);
        timeouts.splice(timeouts.indexOf(timeout), 1);
      };
      const timeout = { dueMs: nowMs + ms, cancel: clock.schedule(ms, fire) };
      timeouts.push(timeout);
    },
  });
}

export function playDiskWrites(dice: Dice): void {
  const { host, time, posted, post } = startTime(dice);
  const [sent, held]: [Send[], Send[]] = [[], []];
  let [written, durable, sinceMs, polls, latencyMsMax, allowedMs] = [0, 0, 0, 0, 0, 0];
  let [hasSpace, isLogFull, announced] = [true, false, 'ok'];
  const startsMs = [0];
  const store = Object.assign(memoryStore({ defer: ignore }), {
    append: ignore,
    findRoom: () => polls++,
  });
  const disk = new DiskWrites({
    id: 'a',
    store,
    time,
    stallMs: 100,
    post,
    send: (it) => sent.push(it),
    onConditionChange: (change) => (announced = change.disk),
  });
  disk.begin(3);
  const verify = (): void => {
    const ready = held.filter(({ awaits }) => awaits <= durable);
    for (const send of ready) held.splice(held.indexOf(send), 1);
    same('a message leaves when its write is durable', sent.splice(0), ready);
    const last = posted.findLast((event) => event.type === 'diskChanged')?.disk ?? 'ok';
    same('a change is announced', [last, announced], [disk.condition, disk.condition]);
    const actual = disk.fullReason?.includes('snapshot');
    same('a full disk has a reason', actual, hasSpace && !isLogFull ? undefined : hasSpace);
    const waitedMs = written > durable ? host.monotonicMs() - sinceMs : 0;
    if (last === 'stalled') holds('a quick disk is not stalled', waitedMs >= allowedMs);
    if (last === 'ok') holds('a stall is noticed', waitedMs < timeoutMsOf(latencyMsMax) + 10);
  };
  const timeoutMsOf = (latencyMs: number) => Math.max(100, Math.min(500, 4 * latencyMs));
  const payloads = [new Uint8Array(), drawBytes(dice, [100_000])];
  takeSteps(dice, 60, verify, {
    wait: () => host.advance(dice.pick([10, 50, 100, 100, 400])),
    fillLog: () => disk.setLogFull((isLogFull = dice.oneIn(5))),
    fillDisk() {
      disk.setHasFreeSpace((hasSpace = !dice.oneIn(3)));
      if (!hasSpace) startsMs.fill(Infinity);
      polls = 0;
      if (!dice.oneIn(4)) return;
      host.advance(1_000);
      same('a full disk is polled', polls, Number(!hasSpace));
    },
    send() {
      held.push({ to: `s${dice.between(0, 99)}`, awaits: dice.between(durable, written) } as Send);
      disk.send(held.at(-1)!);
    },
    write(index = dice.between(3, 6), bytes = dice.pick(payloads)) {
      const base = dice.oneIn(4) ? { index: index - 1, term: 1, stampMs: 0 } : undefined;
      const write = {
        type: 'persist',
        number: written + 1,
        currentTerm: 1,
        votedFor: 'a',
        isVote: false,
        base,
        entries: [entry(index, 1, bytes)],
        lastIndex: index,
      } as const;
      const actual = attempt(() => disk.write(write, 'b'));
      same('committed entries stay', actual, index > 3 ? undefined : 'RAFT_COMMITTED_LOST');
      if (index === 3) return;
      startsMs.push(hasSpace ? host.monotonicMs() : Infinity);
      if (written++ > durable) return;
      sinceMs = host.monotonicMs();
      allowedMs = timeoutMsOf(time.delayMeter.syncMs) + bytes.length / 10_000;
    },
    persist() {
      if (durable === written) return;
      [sinceMs, allowedMs] = [host.monotonicMs(), 100];
      if (hasSpace)
        latencyMsMax = Math.max(latencyMsMax, sinceMs - minOf(startsMs.slice(durable + 1)));
      const firstMs = durable === 0 ? sinceMs - startsMs[1]! : 0;
      disk.onPersisted((durable = dice.between(durable + 1, written)));
      holds('the first write is measured', time.delayMeter.syncMs >= firstMs);
      holds('only writes count as latency', time.delayMeter.syncMs <= latencyMsMax);
    },
  });
  host.stall(dice.pick([0, 600]));
  host.wake();
  disk.stop();
  disk.setHasFreeSpace(false);
  host.settle();
  same('a stopped monitor has no timers', host.timers, 0);
}
