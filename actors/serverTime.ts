/**
 * Sets up a server's clock, protocol timers and latency measurements. The clock never jumps, and is
 * checked against cluster time. These parts post events to the statechart and emit diagnostics.
 */
import type { ServerEvent } from '../machines/state/context.js';
import type { Random } from './basics/random.js';
import type { RaftEvent } from './observing/raftEvents.js';
import type { Clock } from './time/clock.js';
import { ClusterTime } from './time/clusterTime.js';
import { DelayMeter } from './time/delayMeter.js';
import { type SteadyClock, steadyClock } from './time/steadyClock.js';
import { Timers } from './time/timers.js';

export interface ServerTimeOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Wall-clock jumps larger than this are ignored, in ms. */
  readonly jumpMaxMs: number;
  /** Returns the timestamp of the last log entry, in ms. */
  readonly lastStampMs: () => number;
  readonly post: (event: ServerEvent) => void;
  readonly emit: (event: RaftEvent) => void;
}

export interface ServerTime {
  readonly clock: SteadyClock;
  readonly clusterTime: ClusterTime;
  readonly delayMeter: DelayMeter;
  readonly timers: Timers;
}

export function createServerTime(options: ServerTimeOptions): ServerTime {
  const { random, lastStampMs, post, emit } = options;
  const clock = steadyClock(options.clock, options.jumpMaxMs, (ms) =>
    emit({ type: 'clockJumped', ms }),
  );
  const delayMeter = new DelayMeter(
    (delays) => post({ type: 'paceMeasured', ...delays, atMs: clock.monotonicMs() }),
    () => clock.crowd?.() ?? 0,
  );
  const timers = new Timers(clock, random, {
    fire: (timer) => post({ type: `timer.${timer}`, atMs: clock.monotonicMs() }),
    onHeartbeatOverdue: () => post({ type: 'heartbeatOverdue', atMs: clock.monotonicMs() }),
    onWake: (lateMs) => delayMeter.recordTimerDelay(lateMs),
    onStall: (ms) => emit({ type: 'stalled', ms: Math.round(ms) }),
  });
  const clusterTime = new ClusterTime(clock, lastStampMs, (ms) => emit({ type: 'clockApart', ms }));
  return { clock, clusterTime, delayMeter, timers };
}
