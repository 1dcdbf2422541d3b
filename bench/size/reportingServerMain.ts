/**
 * Entry point of a server process in the size benchmarks: a key-value server that samples its
 * event-loop delay and prints reports to stdout. Its only argument is the server's options as JSON.
 */
import type { Status } from '../../actors/observing/status.js';
import { kvServer } from '../../services/kv/service/nodeKvServer.js';
import type { KvServerOptions } from '../../services/platform/host/serverOptions.js';
import { type LoopSample, reportLine, samplePeriodMs } from './serverReports.js';

/** Interval between reports while the status does not change. */
const reportPeriodMs = 50;

function startReporting(getStatus: () => Status): void {
  let samples: LoopSample[] = [];
  let lastMs = performance.now();
  let previousCpuUsage = process.cpuUsage();
  let reportedMs = 0;
  let previousStatus: Status | undefined;
  setInterval(() => {
    const nowMs = performance.now();
    const atMs = performance.timeOrigin + nowMs;
    const cpuUsed = process.cpuUsage(previousCpuUsage);
    samples.push({
      atMs: Math.round(atMs),
      delayMs: Math.max(0, nowMs - lastMs - samplePeriodMs),
      cpuMs: (cpuUsed.user + cpuUsed.system) / 1000,
    });
    previousCpuUsage = process.cpuUsage();
    lastMs = nowMs;
    const status = getStatus();
    const hasChanged =
      status.role !== previousStatus?.role || status.snapshotIndex !== previousStatus.snapshotIndex;
    const hasFinishedApplying =
      status.lastApplied === status.lastIndex &&
      previousStatus?.lastApplied !== previousStatus?.lastIndex;
    previousStatus = status;
    if (!hasChanged && !hasFinishedApplying && nowMs - reportedMs < reportPeriodMs) return;
    reportedMs = nowMs;
    const rssBytes = process.memoryUsage.rss();
    process.stdout.write(reportLine({ atMs, status, rssBytes, samples }));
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
