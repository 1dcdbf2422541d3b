/**
 * Entry point of a server process in the size benchmarks: a key-value server that samples its
 * event-loop delay and prints reports to stdout. Its only argument is the server's options as JSON.
 */
import type { Status } from '../../actors/observing/status.js';
import type { KvServerOptions } from '../../services/kv/kvServerOptions.js';
import { kvServer } from '../../services/kv/nodeKvServer.js';
import { type LoopSample, reportLine, samplePeriodMs } from './serverReports.js';

/** Interval between reports while the status does not change. */
const reportPeriodMs = 50;

function watch(status: () => Status): void {
  let samples: LoopSample[] = [];
  let lastMs = performance.now();
  let cpu = process.cpuUsage();
  let reportedMs = 0;
  let last: Status | undefined;
  setInterval(() => {
    const nowMs = performance.now();
    const atMs = performance.timeOrigin + nowMs;
    const used = process.cpuUsage(cpu);
    samples.push({
      atMs: Math.round(atMs),
      lateMs: Math.max(0, nowMs - lastMs - samplePeriodMs),
      cpuMs: (used.user + used.system) / 1000,
    });
    cpu = process.cpuUsage();
    lastMs = nowMs;
    const now = status();
    const hasChanged = now.role !== last?.role || now.snapshotIndex !== last.snapshotIndex;
    const hasApplied = now.lastApplied === now.lastIndex && last?.lastApplied !== last?.lastIndex;
    last = now;
    if (!hasChanged && !hasApplied && nowMs - reportedMs < reportPeriodMs) return;
    reportedMs = nowMs;
    const rssBytes = process.memoryUsage.rss();
    process.stdout.write(reportLine({ atMs, status: now, rssBytes, samples }));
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
    watch(() => server.status());
  });
}

main(process.argv[2]!);
