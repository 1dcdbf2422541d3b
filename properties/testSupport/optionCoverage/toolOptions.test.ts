/** The options of backups, development, TLS and jobs: which search draws each, or why none does. */

import { sample } from 'fast-check';
import { expect, it } from 'vitest';
import type { FoundOptions, JoinOptions } from '../../../actors/bootstrap.js';
import type { TlsOptions } from '../../../actors/transport/tcp/nodeTlsFiles.js';
import type { MapReduceOptions } from '../../../services/mapReduce/node/nodeRunMapReduce.js';
import type { RunWorkersOptions } from '../../../services/mapReduce/node/nodeRunWorkers.js';
import type { RunWorkerOptions } from '../../../services/mapReduce/node/nodeWorker.js';
import type { RestoreServerOptions } from '../../../services/operations/backup/backup.js';
import type { BackupFileOptions } from '../../../services/operations/backup/nodeBackupFile.js';
import type { LogOptions } from '../../../services/operations/monitoring/nodeLogging.js';
import type { MonitoringOptions } from '../../../services/operations/monitoring/nodeMonitoringHandler.js';
import type { MessageOptions } from '../../../services/replicated/messages/sendToInstance.js';
import type { FollowShardsOptions } from '../../../services/replicated/recipes/forwardShardPlan.js';
import type { OwnerOptions } from '../../../services/replicated/recipes/recipeClient.js';
import type { DevServerOptions } from '../../../services/replicated/server/dev/devServer.js';
import { withBadRecords } from '../runs/jobSchedules.js';
import { type CoverageTable, falseClaims, notDrawn, varies } from './optionCoverage.js';

const required = notDrawn('It is required.');
const observes = notDrawn('It only observes.');

type Backups = BackupFileOptions & Omit<RestoreServerOptions, keyof FoundOptions>;

const backups: CoverageTable<Backups> = {
  backup: required,
  group: notDrawn('It belongs to the wrapper of what `kv3` runs. Test: backup.'),
  addresses: notDrawn('It belongs to the wrapper of what `kv3` runs. Test: backup.'),
  timeoutMs: notDrawn('It only ends a backup, which writes to no log.'),
  signal: notDrawn('It only ends a backup, which writes to no log.'),
  clock: notDrawn('Every run has the virtual clock.'),
  onProgress: observes,
};

const founding: CoverageTable<JoinOptions & FoundOptions> = {
  id: required,
  cluster: required,
  store: required,
  servers: required,
  random: notDrawn('Every run passes a seeded one.'),
};

const development: CoverageTable<DevServerOptions> = {
  folder: notDrawn('Every run has a temporary folder.'),
  onUnfit: notDrawn('`nodeDevSearch` sets it in the middle of a run, after an unfit edit.'),
  port: notDrawn('It opens a real HTTP port. Test: nodeDevServer.all.e2e.'),
  access: notDrawn('It is passed on to the web handler, which has its own table.'),
};

const tls: CoverageTable<TlsOptions> = {
  ca: required,
  cert: required,
  key: required,
  clientCa: notDrawn('`nodeTlsSearch`, which has no schedule, sets it in half of its runs.'),
};

type Others = MessageOptions &
  MonitoringOptions &
  LogOptions &
  Omit<FollowShardsOptions<unknown>, keyof OwnerOptions>;

const others: CoverageTable<Others> = {
  returnUnhandled: notDrawn('`accountPrograms` sets it during a run, for half of the messages.'),
  create: notDrawn('`linkPrograms` sets it during a run.'),
  prefix: observes,
  format: observes,
  level: observes,
  write: observes,
  liveView: notDrawn('It observes, and calls `ActorAdmin`, which has its own table.'),
  connection: required,
  codec: notDrawn('It is the codec of `sharded`, which has its own table.'),
};

const realFiles = notDrawn('It concerns real files, and the search simulates the tasks.');
const realWorkers = notDrawn('It concerns real processes, and the search simulates the workers.');
const fixedLimit = notDrawn('The search keeps it fixed, and draws slow and failing tasks instead.');

const jobs: CoverageTable<MapReduceOptions & RunWorkerOptions & RunWorkersOptions> = {
  isSkipping: varies(
    (seed) => sample(withBadRecords, { seed, numRuns: 1 })[0],
    (job) => job.isSkipping,
  ),
  taskTimeoutMs: fixedLimit,
  taskLimitMs: fixedLimit,
  attemptsMax: fixedLimit,
  reduceCount: notDrawn('Every run has several partitions.'),
  parameters: notDrawn('They are only passed on to the app.'),
  app: required,
  files: required,
  outFolder: required,
  connection: required,
  splitBytes: realFiles,
  encoding: realFiles,
  separator: realFiles,
  cluster: realWorkers,
  workers: realWorkers,
  worker: realWorkers,
  memoryBytes: realWorkers,
  signal: realWorkers,
  onProgress: observes,
  onCleared: observes,
  onLost: observes,
};

it.each(Object.entries({ backups, founding, development, tls, others, jobs }))(
  'a search draws what the table of %s claims',
  (_, table) => expect(falseClaims(table)).toEqual([]),
);
