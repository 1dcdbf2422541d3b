/** The options and administrative commands of replicated actors. */

import { expect, it } from 'vitest';
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import type { ReadOptions } from '../../../actors/server.js';
import type { TcpClientOptions } from '../../../actors/transport/tcp/nodeTcpClient.js';
import type { LinkDefinition } from '../../../machines/replicatedParts.js';
import type { KvServerOptions } from '../../../services/host/serverOptions.js';
import type {
  ActorAdmin,
  AdminFilter,
  EraseRequest,
} from '../../../services/operations/admin/actorAdmin.js';
import type {
  ActivityOptions,
  AnyConcurrency,
  ProgressCall,
  RetryOptions,
} from '../../../services/replicated/activities/activity.js';
import type { HistoryOptions } from '../../../services/replicated/admin/historyRecorder.js';
import type { EventOptions } from '../../../services/replicated/client/eventOptions.js';
import type { ExecuteOptions } from '../../../services/replicated/client/replicatedLogic.js';
import type { AcquireOptions } from '../../../services/replicated/recipes/acquire.js';
import type { RunCronOptions } from '../../../services/replicated/recipes/runCron.js';
import type { ListOptions, ReplicateOptions } from '../../../services/replicated/replicate.js';
import type { ConnectOptions } from '../../../services/replicated/server/client/nodeOpenClient.js';
import type { ActivityWorkerOptions } from '../../../services/replicated/server/client/nodeWorker.js';
import type { ServeMachinesOptions } from '../../../services/replicated/server/machineServer.js';
import type { WebExecuteOptions } from '../../../services/replicated/web/client/webLogic.js';
import type { WebLimits } from '../../../services/replicated/web/server/httpEndpoint.js';
import type { WebClientOptions } from '../../../services/replicated/web/webClient.js';
import type { WebHandlerOptions } from '../../../services/replicated/web/webHandler.js';
import { Dice } from '../runs/dice.js';
import { drawAccountPlan } from '../searches/cluster/workloads/accounts.js';
import { drawActivityPlan } from '../searches/cluster/workloads/activities.js';
import { drawDeployPlan } from '../searches/cluster/workloads/deploys/chartEdits.js';
import { drawEditions } from '../searches/cluster/workloads/deploys/editions.js';
import { drawIdPlan } from '../searches/cluster/workloads/ids.js';
import { drawLeasePlan } from '../searches/cluster/workloads/leases.js';
import { drawConcurrency } from '../searches/cluster/workloads/progress.js';
import { drawReplyPlan } from '../searches/cluster/workloads/replies.js';
import { drawWebPlan } from '../searches/cluster/workloads/web.js';
import { type CoverageTable, falseClaims, notDrawn, varies } from './optionCoverage.js';

function drawnBy<Plan>(draw: (dice: Dice) => Plan | undefined) {
  return (valueIn: (plan: Plan) => unknown) => varies((seed) => draw(new Dice(seed)), valueIn);
}

const account = drawnBy(drawAccountPlan);
const round = drawnBy((dice) => drawAccountPlan(dice).rounds[0]!);
const activity = drawnBy((dice) => drawActivityPlan(dice).options);
const retry = drawnBy((dice) => drawActivityPlan(dice).options.retry);
const worker = drawnBy((dice) => drawActivityPlan(dice).workers[0]);
const deploy = drawnBy(drawDeployPlan);
const editions = drawnBy(drawEditions);
const lease = drawnBy(drawLeasePlan);
const web = drawnBy(drawWebPlan);

const setBy = (file: string) => notDrawn(`Every run of ${file} uses it.`);
const virtual = notDrawn('Every run passes the simulated one.');
const label = notDrawn('It is only a name for people.');

const replicate: CoverageTable<ReplicateOptions<any> & HistoryOptions> = {
  input: account((it) => it.hasInput),
  create: drawnBy(drawReplyPlan)((it) => it.creates),
  indexes: account((it) => it.indexes),
  migratePayloads: editions((it) => it.at(-1)!.version > 1),
  storedAs: account((it) => it.storedAs),
  history: account((it) => it.history === false),
  entries: account(({ history }) => history && history.entries === 1),
  payloads: account(({ history }) => history && !history.payloads),
  onActionError: setBy('accounts.ts'),
  effects: setBy('charts.ts'),
  finalKeptMs: deploy((it) => it.finalKeptMs),
  idKeptMs: drawnBy(drawIdPlan)((it) => it.retentionsMs[0]),
  stepTimeoutMs: deploy((it) => it.stepTimeoutMs),
  version: deploy((it) => it.version),
  migrate: deploy((it) => it.edits.includes('nestedState')),
  before: deploy((it) => it.way === 'upgrade'),
  autoUpgrade: deploy((it) => it.way === 'autoUpgrade'),
  traps: setBy('nodeValues.ts'),
  compareEveryMs: setBy('nodeValues.ts'),
  rewriteHistoryBeforeMs: notDrawn('It gives the guarantees up. Test: applying/replay.'),
};

type Activities = ActivityOptions &
  RetryOptions &
  Exclude<AnyConcurrency, number> &
  NonNullable<Parameters<ProgressCall['sendBack']>[1]>;

const activities: CoverageTable<Activities> = {
  retry: activity((it) => it.retry === undefined),
  attempts: retry((it) => it.attempts),
  delayMs: retry((it) => it.delayMs),
  factor: retry((it) => it.factor),
  delayMsMax: retry((it) => it.delayMsMax),
  when: retry((it) => it.when === undefined),
  timeoutMs: activity((it) => it.timeoutMs),
  concurrency: activity((it) => it.concurrency),
  interruptionsMax: setBy('activities.ts'),
  workerOnly: activity((it) => it.workerOnly),
  key: setBy('tenantWorkload'),
  limit: drawnBy(drawConcurrency)((it) => it.limit),
  total: drawnBy(drawConcurrency)((it) => it.total),
  checkpoint: setBy('streamWorkload'),
};

const children: CoverageTable<LinkDefinition> = {
  machine: setBy('children.ts'),
  key: notDrawn('children.ts picks a function, a string or the default for each child.'),
};

const workers: CoverageTable<ActivityWorkerOptions> = {
  concurrency: worker((it) => it.concurrency),
  leaseMs: worker((it) => it.leaseMs),
  drainMs: worker((it) => it.drainMs),
  startedAtMs: notDrawn('It only causes a warning in development. Test: cli/worker.'),
  log: notDrawn('It only observes. Test: listeners.'),
};

/** `serverOptions.test.ts` has the options that all calls and reads share. */
type Calls = Omit<
  ExecuteOptions & EventOptions & ListOptions & AdminFilter,
  keyof (CallOptions & ReadOptions)
>;

const calls: CoverageTable<Calls & Record<'dryRun' | 'where', unknown>> = {
  id: round((it) => it.id),
  create: drawnBy(drawReplyPlan)((it) => it.calls[0]!.create),
  snapshot: drawnBy(drawReplyPlan)((it) => it.calls[0]!.snapshot),
  prefix: round((it) => it.filter.prefix),
  state: round((it) => it.filter.state),
  status: round((it) => it.filter.status),
  context: round((it) => it.filter.context),
  limit: round((it) => it.limit),
  cursor: round((it) => it.limit === 1),
  dryRun: round((it) => it.dryRun),
  where: round((it) => it.operations.includes('bulk')),
  machine: setBy('accounts.ts'),
  condition: setBy('accounts.ts'),
};

const query = (name: string) => round((it) => it.query === name);
const operation = (name: string) => round((it) => it.operations.includes(name as never));

const commands: CoverageTable<ActorAdmin & Record<'check' | 'upgrade', unknown>> = {
  machines: query('machines'),
  list: query('list'),
  describe: query('describe'),
  history: query('history'),
  dump: setBy('deploys/desks.ts'),
  deploy: setBy('deploys/chartEdits.ts'),
  start: operation('start'),
  send: operation('send'),
  retry: operation('retry'),
  pause: operation('pause'),
  resume: operation('resume'),
  forget: operation('forget'),
  erase: setBy('erasure.ts'),
  check: setBy('deploys/chartEdits.ts'),
  upgrade: deploy((it) => it.way === 'upgrade'),
};

const erasures: CoverageTable<
  Extract<EraseRequest, { keys: unknown }> & Extract<EraseRequest, { cursor: unknown }>
> = {
  machine: setBy('erasure.ts'),
  keys: setBy('erasure.ts'),
  cursor: notDrawn('erasure.ts passes each one back, and draws a wait that causes them.'),
};

const webCalls: CoverageTable<WebExecuteOptions & EventOptions> = {
  id: setBy('writeAndWatch in web.ts'),
  create: setBy('obeyRules in web.ts'),
  snapshot: setBy('obeyRules in web.ts'),
  signal: setBy('obeyRules in web.ts'),
  timeoutMs: setBy('obeyRules in web.ts'),
};

const slowReaders = notDrawn('Simulated pages send and read at once. Test: webServers.all.e2e.');

const browsers: CoverageTable<WebHandlerOptions<any, any> & WebLimits & WebClientOptions> = {
  identify: web((it) => it.user),
  authorize: setBy('web.ts'),
  onError: setBy('web.ts'),
  view: web((it) => it.rules.includes('view')),
  emitted: web((it) => it.rules.includes('emitted')),
  explain: web((it) => it.rules.includes('explain')),
  origins: web((it) => it.origins),
  limits: web((it) => it.limits),
  requestBytesMax: web((it) => it.limits.requestBytesMax),
  requestsMax: web((it) => it.limits.requestsMax),
  requestsPerUserMax: web((it) => it.limits.requestsPerUserMax),
  actorsMax: web((it) => it.limits.actorsMax),
  responseBytesMax: web((it) => it.limits.responseBytesMax),
  bufferedBytesMax: slowReaders,
  transferMs: slowReaders,
  headers: web((it) => it.isAsync),
  version: notDrawn('No web run deploys. Test: convertPayloads.'),
  whenFailed: web((it) => it.whenFailed),
  credentials: notDrawn('The client only passes it on to `fetch`.'),
  fetch: virtual,
  clock: virtual,
  random: virtual,
};

const recipes: CoverageTable<AcquireOptions & RunCronOptions> = {
  leaseMs: lease((it) => it.leaseMs),
  marginMs: lease((it) => it.marginMs),
  signal: lease((it) => it.ending === 'abort'),
  schedule: lease((it) => it.offsetMs),
  missed: lease((it) => it.missed),
  graceMs: lease((it) => it.graceMs),
  delivery: lease((it) => it.delivery),
  holder: label,
  runner: label,
  clock: virtual,
  random: virtual,
};

/** The other options of `serveMachines` and `connect` are those of the host and of its client. */
type Processes = Omit<
  ServeMachinesOptions & ConnectOptions,
  keyof (KvServerOptions & TcpClientOptions)
>;

const processes: CoverageTable<Processes> = {
  version: editions((it) => it.at(-1)!.version),
  adminPort: notDrawn('It is passed on as `redisPort`. Test: adminPort.all.e2e.'),
  adminHost: notDrawn('It is passed on as `redisHost`. Test: adminPort.all.e2e.'),
  adminTls: notDrawn('It is passed on as `redisTls`. Test: adminPort.all.e2e.'),
  bootstrap: notDrawn('It initializes a real folder. Test: connect.all.e2e.'),
  timeoutMs: notDrawn('It limits the first wait for a real socket, before any event.'),
};

it.each(
  Object.entries({
    replicate,
    activities,
    children,
    workers,
    calls,
    commands,
    erasures,
    webCalls,
    browsers,
    recipes,
    processes,
  }),
)('a search draws what the table of %s claims', (_, table) =>
  expect(falseClaims(table)).toEqual([]),
);
