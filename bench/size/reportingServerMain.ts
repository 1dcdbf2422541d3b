/**
 * Entry point of a server process in the size benchmarks: a key-value server that samples its
 * event-loop delay and prints reports to stdout. Its only argument is the server's options as JSON.
 */
import type { Status } from '../../actors/observing/status.js';
import { kvServer } from '../../services/kv/nodeKvServer.js';
import type { KvServerOptions } from '../../services/kv/server/kvServerOptions.js';
import { type LoopSample, reportLine, samplePeriodMs } from './serverReports.js';

/** Interval between reports while the status does not change. */
const reportPeriodMs = 50;

function startReporting(getStatus: () => Status): void {
  let samples: LoopSample[] = [];
  let lastMs = performance.now();
  let cpu = process.cpuUsage();
  let reportedMs = 0;
  let previous: Status | undefined;
  setInterval(() => {
    const nowMs = performance.now();
    const atMs = performance.timeOrigin + nowMs;
    const cpuUsed = process.cpuUsage(cpu);
    samples.push({
      atMs: Math.round(atMs),
      delayMs: Math.max(0, nowMs - lastMs - samplePeriodMs),
      cpuMs: (cpuUsed.user + cpuUsed.system) / 1000,
    });
    cpu = process.cpuUsage();
    lastMs = nowMs;
    const current = getStatus();
    const hasChanged =
      current.role !== previous?.role || current.snapshotIndex !== previous.snapshotIndex;
    const hasApplied =
      current.lastApplied === current.lastIndex && previous?.lastApplied !== previous?.lastIndex;
    previous = current;
    if (!hasChanged && !hasApplied && nowMs - reportedMs < reportPeriodMs) return;
    reportedMs = nowMs;
    const rssBytes = process.memoryUsage.rss();
    process.stdout.write(reportLine({ atMs, status: current, rssBytes, samples }));
    samples = [];
  }, samplePeriodMs);
}

function main(argument: string): void {
  const server = kvServer(JSON.parse(argument) as KvServerOptions);
  const fail = (error: Error): never => {
    process.stderr.write(`${error.stack}\n`);
    process.exit(1);
  };
  server.onFailure(fail);
  server.start((error) => {
    if (error !== undefined) fail(error);
    startReporting(() => server.status());
  });
}

main(process.argv[2]!);
