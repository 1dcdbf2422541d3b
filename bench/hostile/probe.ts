/**
 * A module to preload (`node --import probe.js?folder=...`) that measures how long the event loop
 * is blocked. On SIGUSR2 it writes a `ProbeReport` to `<folder>/<pid>.json`, and starts anew.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface ProbeReport {
  /** The longest time between two turns of the event loop since the last report. */
  readonly blockMs: number;
  /** The highest resident memory since the process started. */
  readonly residentBytes: number;
}

const path = join(new URL(import.meta.url).searchParams.get('folder')!, `${process.pid}.json`);
let [lastTurnMs, blockMs] = [performance.now(), 0];

function recordTurn(): void {
  const nowMs = performance.now();
  blockMs = Math.max(blockMs, nowMs - lastTurnMs);
  lastTurnMs = nowMs;
}

setInterval(recordTurn, 2).unref();
process.on('SIGUSR2', () => {
  recordTurn();
  const report: ProbeReport = { blockMs, residentBytes: process.resourceUsage().maxRSS * 1024 };
  writeFileSync(`${path}.new`, JSON.stringify(report));
  renameSync(`${path}.new`, path);
  [lastTurnMs, blockMs] = [performance.now(), 0];
});
