/**
 * Writes complete late on a disk that may be full. A message must leave exactly when its write is
 * durable, and each change of the disk's condition must have a cause and be announced.
 */

import { minOf } from '../../machines/basics/arrays.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { Send } from '../../machines/state/effects.js';
import { codeOrResult, holds, same } from '../../properties/evidence/searches/components/checks.js';
import {
  drawBytes,
  ignore,
  takeSteps,
} from '../../properties/evidence/searches/components/draws.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { Dice } from '../../testSupport/runs/dice.js';
import { createServerTime } from '../serverTime.js';
import { memoryStore } from '../store/memoryStore.js';
import { entry } from '../testSupport/walHistory.fixture.js';
import { DiskWrites } from './diskWrites.js';

const stallMs = 100;

export function playDiskWrites(dice: Dice): void {
  const [host, posted] = [new ManualClock(), [] as ServerEvent[]];
  const post = (event: ServerEvent) => posted.push(event);
  const time = createServerTime({
    clock: host,
    random: { integer: () => 0 },
    jumpMaxMs: 5_000,
    lastStampMs: () => 0,
    post,
    emit: ignore,
  });
  const [sent, held]: [Send[], Send[]] = [[], []];
  let [written, durable, sinceMs, polls, latencyMsMax] = [0, 0, 0, 0, 0];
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
    stallMs,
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
    if (last === 'stalled') holds('a quick disk is not stalled', waitedMs >= stallMs);
    if (last === 'ok') holds('a stall is noticed', waitedMs < 6 * stallMs);
  };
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
      const actual = codeOrResult(() => disk.write(write, 'b'));
      same('committed entries stay', actual, index > 3 ? undefined : 'RAFT_COMMITTED_LOST');
      if (index === 3) return;
      startsMs.push(hasSpace ? host.monotonicMs() : Infinity);
      if (written++ === durable) sinceMs = host.monotonicMs();
    },
    persist() {
      if (durable === written) return;
      sinceMs = host.monotonicMs();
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
