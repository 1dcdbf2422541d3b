import { expect, it } from 'vitest';
import { type ProcessMember, SharedProcess } from './sharedProcess.js';
import { VirtualClock } from './time/virtualClock.js';

/** Every latency of a socket is among these times, in ms. */
const pausesMs = Array.from({ length: 32 }, (_, n) => n / 32);

/** Connects to a paused process, causes one event, and returns what the process saw. */
function connectDuringPause(pauseMs: number, event: 'data' | 'close'): string[] {
  const clock = new VirtualClock();
  const seen: string[] = [];
  const process = new SharedProcess({
    id: 's1',
    number: 0,
    clock,
    seed: 1,
    turnMs: undefined,
    launch: (running) =>
      running.listen((accepted) => {
        seen.push('accept');
        accepted.on('data', () => seen.push('data'));
        accepted.on('close', () => seen.push('close'));
      }),
  });
  process.add({ mayStart: true } as ProcessMember);
  process.startIfReady();
  clock.runUntil(0);
  const resume = process.scheduler.pause(() => {});
  clock.schedule(pauseMs, resume);
  const socket = process.connect({ onData() {}, onClose() {} })!;
  if (event === 'data') socket.send(Uint8Array.of(1));
  else socket.destroy();
  clock.runUntil(10);
  return seen;
}

it.each(['data', 'close'] as const)('a new socket gets its %s, whenever a pause ends', (event) => {
  for (const ms of pausesMs) expect(connectDuringPause(ms, event)).toEqual(['accept', event]);
});
