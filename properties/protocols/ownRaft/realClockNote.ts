/**
 * Detects that a run depends on the real clock, as with a module's `const { now } = Date`.
 *
 * No patch reaches such a copy. So a replay pauses in real time, which changes no other run. A
 * breakpoint would see the call, but V8 drops a test runner's coverage when a debugger detaches.
 */
import type { Run } from '../../../sim/run.js';
import type { NodeListeners } from '../nodeCluster.js';
import { peerLaws } from './peerInvariants.js';
import type { PeerNode } from './peerNode.js';

export type Replay = (listeners: NodeListeners<PeerNode>) => Run;

export const repeatRemedy =
  'keep all state inside make, and call Math.random, crypto.randomInt and Date directly, ' +
  "because a copy that a module takes when it loads, as lodash's random does, stays real";

/** Longer than the usual heartbeats and election timeouts. */
const pauseMs = 1_000;

/** Returns the lines that warn of a failure which the real clock may have caused. */
export function realClockNote(failed: Run, replay: Replay): string[] {
  const { law, at } = failed.violations[0]!;
  // Raft is safe with any clock, but progress and the scenarios need the virtual one.
  if (law in peerLaws && law !== 'Progress' && law !== 'No Message Storm') return [];
  let hasPaused = false;
  let hasSent = false;
  const { digest } = replay({
    onStep: ({ outbox }) => void (hasSent ||= outbox.length > 0),
    onEvent(event) {
      if (hasPaused || !hasSent || event.at < at / 2) return;
      hasPaused = true;
      pause();
    },
  });
  if (hasSent && digest === failed.digest) return [];
  const cause = hasSent
    ? 'This failure may be false, because it depends on the real clock or does not repeat'
    : 'No server sent a message. If yours should have, it may be waiting for the real clock';
  return [`${cause}: ${repeatRemedy}.`, ''];
}

function pause(): void {
  try {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  } catch {
    // A browser's main thread may not wait.
  }
}
