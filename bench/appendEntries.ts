/** Measures the CPU time of a follower's statechart and stepper for a one-entry AppendEntries. */
import { firstEntry } from '../actors/bootstrap.js';
import { noSnapshot } from '../machines/state/context.js';
import type { Entry } from '../machines/state/entry.js';
import { logStart } from '../machines/state/log.js';
import { defaultSettings } from '../machines/state/settings.js';
import { createStepper } from '../machines/stepper.js';
import { median } from './percentile.js';

const roundCount = 5;
const logLength = 5_000;
const logCount = 20;
const targetMicros = 5;

export async function run(print: (line: string) => void): Promise<boolean> {
  measureAppendMicros(); // Run once without using the result, to warm up the JIT compiler.
  const costMicros = median(Array.from({ length: roundCount }, measureAppendMicros));
  const isMet = costMicros < targetMicros;
  print('One AppendEntries of one entry, follower, machine and stepper');
  const verdict = isMet ? 'met' : 'MISSED';
  print(`  ${costMicros.toFixed(2)} µs of processor time; below ${targetMicros}: ${verdict}`);
  return isMet;
}

/** Returns the CPU time per append, in µs. The log is kept short, so that GC does not dominate. */
function measureAppendMicros(): number {
  let micros = 0;
  for (let log = 0; log < logCount; log++) micros += timeAppends(newFollower());
  return micros / (logCount * logLength);
}

function newFollower() {
  const servers = { s1: '', s2: '', s3: '' };
  return createStepper({
    id: 's2',
    settings: defaultSettings,
    currentTerm: 1,
    votedFor: undefined,
    base: logStart,
    entries: [firstEntry(servers)],
    snapshot: noSnapshot,
    nowMs: 0,
  }).stepper;
}

function timeAppends(follower: ReturnType<typeof newFollower>): number {
  const bytes = new Uint8Array(100);
  const cpuBefore = process.cpuUsage();
  for (let index = 2; index < logLength + 2; index++) {
    const entry: Entry = {
      index,
      term: 1,
      kind: 'command',
      stampMs: 1,
      sessionId: 0,
      sequence: 0,
      firstUnacknowledged: 0,
      bytes,
    };
    follower.step({
      type: 'AppendEntriesRequest',
      from: 's1',
      atMs: index,
      term: 1,
      prevLogIndex: index - 1,
      prevLogTerm: 1,
      entries: [entry],
      leaderCommit: index - 2,
      round: 0,
      sentMs: 0,
    });
  }
  const { user, system } = process.cpuUsage(cpuBefore);
  return user + system;
}
