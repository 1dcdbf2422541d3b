/**
 * Administration: lets an operator see and repair instances, without the code of their machines.
 *
 * This file implements the interface (`operations/admin/actorAdmin.ts`) on a connection. A read is
 * a query of the instance's group, or a bounded scan of all groups. A repair is one log entry for
 * each instance, which carries the filter, so the decision is made on the state that it changes.
 *
 * Parts:
 * - `inspectQueries.ts`, `applying/repairs.ts`: the server's side of reads and repairs.
 * - `deployReport.ts`, `readDeployProgress.ts`: the progress of a deploy.
 * - `eraseInstances.ts`, `awaitPurge.ts`: the erasure of forgotten instances from all files.
 * - `historyRecorder.ts`: the recent steps of each instance.
 * - `diagnostics.ts`: stacks, metrics and warnings, which are local to a server.
 *
 * Limits: a bulk repair is not atomic, and misses instances that begin to match behind its cursor.
 */

import { copyValue } from '../../../actors/basics/copyValue.js';
import { asError, RaftError } from '../../../actors/raftError.js';
import type { ReadOptions } from '../../../actors/server.js';
import {
  type ActorAdmin,
  type AdminFilter,
  type AdminListFilter,
  type AdminPageRequest,
  describedMessagesMax,
  type InstanceName,
  type InstanceSummary,
  instanceConditions,
  type MachineSummary,
  type RepairOperation,
  type RepairOutcome,
  type RepairRequest,
  type RepairResult,
  type WorkerSummary,
} from '../../platform/operations/admin/actorAdmin.js';
import { awaitCatchUp } from '../client/awaitCatchUp.js';
import { type ActorConnection, groupsOf } from '../client/followChanges.js';
import { decodeCursor, encodeCursor } from '../client/listCursor.js';
import { countStates, listInstances } from '../client/listInstances.js';
import { repairDeadLetters } from '../client/repairDeadLetters.js';
import { sendRequest } from '../client/sendRequest.js';
import type { InspectQuery, InspectReplies } from '../leader/inspection/inspectQueries.js';
import { copyJson, type Packed } from '../model/packing/pack.js';
import { toStored } from '../model/state/commandCodec.js';
import { addressOf, isCount } from '../model/state/instance.js';
import { type SendResult } from '../model/state/instanceCommand.js';
import type { RepairCommand } from '../model/systemCommand.js';
import {
  failedAgainReason,
  missingReason,
  noDeadLettersReason,
  obstacleOf,
  type RepairReply,
  usedKeyReason,
} from '../reads/listing/instanceSummary.js';
import { listLimitMax, summarize } from '../reads/listing/scanInstances.js';
import {
  assertEvent,
  assertFields,
  assertPage,
  Catalog,
  filterFields,
  invalidCursor,
  pageFields,
  type SummaryFilter,
} from './adminRequests.js';
import { eraseInstances } from './eraseInstances.js';
import { readDeployProgress } from './readDeployProgress.js';

/**
 * Returns the administration interface of the replicated machines behind a server, a cluster or a
 * client, with one group or several.
 *
 * @example
 * ```ts
 * import { actorAdmin, createCluster, replicate } from 'raftchart';
 * import { createMachine } from 'xstate';
 *
 * const machines = replicate({ order: createMachine({}) });
 * const cluster = await createCluster({ servers: 1, stateMachine: machines });
 * const admin = actorAdmin(cluster);
 * await machines.actor(cluster, 'order', '7').start();
 * await admin.retry({ where: { machine: 'order', condition: 'failed' } });
 * const history = await admin.history({ machine: 'order', key: '7' });
 * console.log(history?.entries[0]?.cause); // start
 * await cluster.stop();
 * ```
 */
export function actorAdmin(connection: ActorConnection): ActorAdmin {
  return withOneArgument({
    machines: () => summarizeMachines(connection),
    list: (request = {}) => list(connection, copyValue(request)),
    describe: (instance) => describe(connection, copyValue(instance)),
    history: (instance) => history(connection, copyValue(instance)),
    deadLetters: (instance) => deadLetters(connection, copyValue(instance)),
    dump: (request = {}) => dump(connection, copyValue(request)),
    deploy: () => readDeployProgress(connection),
    start: (request) => start(connection, copyValue(request)),
    send: (request) => repair(connection, 'send', copyValue(request)),
    retry: (request) => repair(connection, 'retry', copyValue(request)),
    pause: (request) => repair(connection, 'pause', copyValue(request)),
    resume: (request) => repair(connection, 'resume', copyValue(request)),
    forget: (request) => repair(connection, 'forget', copyValue(request)),
    discard: (request) => repair(connection, 'discard', copyValue(request)),
    erase: (request) =>
      eraseInstances(connection, copyValue(request), () => readCatalog(connection)),
  });
}

/** Options in a second argument would be ignored, so `forget(request, { dryRun })` would act. */
function withOneArgument(admin: ActorAdmin): ActorAdmin {
  const methods = Object.entries(admin).map(([name, method]) => [
    name,
    (request: unknown, options: unknown) =>
      typeof options === 'object'
        ? Promise.reject(new RangeError(`${name} takes one argument; put all options into it`))
        : method(request),
  ]);
  return Object.fromEntries(methods) as ActorAdmin;
}

/** How many repairs are in flight at a time. It is low, so that other clients are still served. */
const repairsAtOnce = 64;
/** How long a read waits for each group's messages or workers, in ms. */
const detailsTimeoutMs = 1_000;

async function inspect<Q extends InspectQuery>(
  connection: ActorConnection,
  query: Q,
  options?: ReadOptions,
): Promise<InspectReplies[Q['inspect']]> {
  return (await sendRequest<any>(connection, 'query', query, options)).inspected;
}

/** Reads the machines from the first group that responds. */
export async function readCatalog(
  connection: ActorConnection,
  options?: ReadOptions,
): Promise<Catalog> {
  const replies = (await groupsOf(connection)).map((it) =>
    inspect(it, { inspect: 'charts' }, options),
  );
  const reply = await Promise.any(replies).catch((error: AggregateError) => {
    throw error.errors[0];
  });
  return new Catalog(reply);
}

async function summarizeMachines(connection: ActorConnection) {
  const catalog = await readCatalog(connection);
  const { counts: allCounts } = await countStates(connection, {});
  const machines = catalog.machines.map(({ name, storedName, chart, indexes }): MachineSummary => {
    const counts = allCounts.filter(({ machine }) => machine === storedName);
    const inCondition = (...conditions: readonly unknown[]) =>
      summarize(counts.filter(({ condition = 'normal' }) => conditions.includes(condition)));
    const { total, byState, byStatus } = summarize(counts);
    const totals = instanceConditions.map((condition) => [condition, inCondition(condition).total]);
    const byCondition = Object.fromEntries(totals) as MachineSummary['byCondition'];
    const troubledByState = inCondition('failed', 'retrying').byState;
    return {
      name,
      chart,
      total,
      byState,
      byStatus,
      byCondition,
      troubledByState,
      ...(indexes && { indexes }),
    };
  });
  const workers = await listWorkers(connection);
  return workers.length === 0 ? { machines } : { machines, workers };
}

/** A group that is down contributes no workers. */
async function listWorkers(connection: ActorConnection): Promise<readonly WorkerSummary[]> {
  const read = (group: ActorConnection): Promise<readonly WorkerSummary[]> =>
    group.query({ inspect: 'workers' } as never, { timeoutMs: detailsTimeoutMs }).then(
      (reply) => reply.inspected,
      () => [],
    );
  const byId = new Map<string, WorkerSummary>();
  for (const { id, running, isLost } of (
    await Promise.all((await groupsOf(connection)).map(read))
  ).flat()) {
    const other = byId.get(id) ?? { running: 0, isLost };
    byId.set(id, { id, running: running + other.running, isLost: isLost || other.isLost });
  }
  return [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** Reads one group after the other. The cursor is `<position of the group>:<page>`. */
async function dump(connection: ActorConnection, request: { readonly cursor?: string }) {
  assertFields('dump', request, ['cursor']);
  const groups = await groupsOf(connection);
  const match = /^(\d+):(\d+)$/u.exec(request.cursor ?? '0:0');
  const [position, page] = [Number(match?.[1]), Number(match?.[2])];
  if (groups[position] === undefined) throw invalidCursor();
  const { cursor, ...result } = await inspect(groups[position], { inspect: 'dump', page });
  if (cursor !== undefined) return { ...result, cursor: `${position}:${cursor}` };
  return position + 1 < groups.length ? { ...result, cursor: `${position + 1}:0` } : result;
}

/** Returns a page of summaries in the order of their addresses. */
async function scan(
  connection: ActorConnection,
  filter: SummaryFilter,
  limit: number,
  after: string | undefined,
) {
  const query = { ...filter, isSummary: true, limit, after };
  const { states, next } = await listInstances(connection, query);
  return { summaries: states.map(({ summary }) => summary!), next };
}

/** Like `scan`, but adds the receivers of dead letters that do not exist. */
async function scanWithMissing(
  connection: ActorConnection,
  filter: AdminFilter,
  limit: number,
  after: string | undefined,
): ReturnType<typeof scan> {
  const receivers = await scan(connection, { ...filter, deadLetters: true }, limit, after);
  if (filter.deadLetters) return receivers;
  const existing = await scan(connection, filter, limit, after);
  const missing = receivers.summaries.filter(({ isMissing }) => isMissing);
  const byAddress = new Map(
    [...missing, ...existing.summaries].map((it) => [addressOf(it.machine, it.key), it]),
  );
  const addresses = [...byAddress.keys()].sort();
  const lastThatFits = addresses.length > limit ? addresses[limit - 1] : undefined;
  const [next] = [existing.next, receivers.next, lastThatFits].flatMap((it) => it ?? []).sort();
  const page = addresses.filter((address) => next === undefined || address <= next);
  return { summaries: page.map((address) => byAddress.get(address)!), next };
}

async function listSorted(
  connection: ActorConnection,
  catalog: Catalog,
  filter: SummaryFilter,
  limit: number,
  cursor: string | undefined,
): ReturnType<ActorAdmin['list']> {
  const query = {
    ...filter,
    isSummary: true,
    limit: limit + 1,
    after: decodeCursor(filter, cursor),
  };
  const { states, warning } = await listInstances(connection, query);
  // The warning is printed by the server, so an operator would take the empty list for the truth.
  const isEmptyRange = filter.ranges !== undefined && cursor === undefined && states.length === 0;
  if (isEmptyRange && warning !== undefined) throw new RangeError(warning);
  const instances = states.slice(0, limit).map(({ summary }) => catalog.toPublic(summary!));
  if (states.length <= limit) return { instances };
  return { instances, cursor: encodeCursor(filter, states[limit - 1]!.position) };
}

/** Without an order, scans one condition after the other. The cursor is `<condition>:<address>`. */
async function list(connection: ActorConnection, request: AdminListFilter & AdminPageRequest) {
  assertFields('list', request, [...filterFields, 'orderBy', 'order', ...pageFields]);
  assertPage(request, listLimitMax);
  const { limit = 100, cursor, ...givenFilter } = request;
  const catalog = await readCatalog(connection);
  const filter = catalog.resolveFilter(givenFilter);
  if (filter.sort) return listSorted(connection, catalog, filter, limit, cursor);
  const conditions = instanceConditions.filter((it) => (filter.condition ?? it) === it);
  const first = conditions.findIndex((it) => cursor?.startsWith(`${it}:`) ?? true);
  if (first < 0) throw invalidCursor();
  let after = cursor?.slice(cursor.indexOf(':') + 1);
  let instances: readonly InstanceSummary[] = [];
  for (const condition of conditions.slice(first)) {
    // Ask for one more than fits, to learn whether there is another page.
    const count = limit + 1 - instances.length;
    const { summaries } = await scan(connection, { ...filter, condition }, count, after);
    instances = instances.concat(summaries);
    after = undefined;
    if (instances.length <= limit) continue;
    const last = instances[limit - 1]!;
    const next = `${last.condition}:${addressOf(last.machine, last.key)}`;
    return { instances: instances.slice(0, limit).map(catalog.toPublic), cursor: next };
  }
  return { instances: instances.map(catalog.toPublic) };
}

async function describe(connection: ActorConnection, instance: InstanceName) {
  const catalog = await readCatalog(connection);
  const { machine, key } = catalog.resolve(instance);
  const description = await inspect(connection, { inspect: 'describe', machine, key });
  if (description === null) return null;
  const query = { inspect: 'messages', address: addressOf(machine, key) } as const;
  const options = { timeoutMs: detailsTimeoutMs };
  const inOutboxes = await Promise.all(
    (await groupsOf(connection)).map((group) => inspect(group, query, options).catch(() => [])),
  );
  const messages = [...description.messages, ...inOutboxes.flat()]
    .sort((a, b) => a.sinceMs - b.sinceMs)
    .slice(0, describedMessagesMax)
    .map((it) => ({ ...it, from: catalog.toPublic(it.from), to: catalog.toPublic(it.to) }));
  const children = description.children.map((it) =>
    it.instance ? { ...it, instance: catalog.toPublic(it.instance) } : it,
  );
  const parent = description.parent && { parent: catalog.toPublic(description.parent) };
  return { ...catalog.toPublic(description), ...parent, children, messages };
}

async function history(connection: ActorConnection, instance: InstanceName) {
  const catalog = await readCatalog(connection);
  return inspect(connection, { inspect: 'history', ...catalog.resolve(instance) });
}

async function deadLetters(connection: ActorConnection, instance: InstanceName) {
  const catalog = await readCatalog(connection);
  const query = { inspect: 'deadLetters', ...catalog.resolveReceiver(instance) } as const;
  const { summary, messages = [], until, isKeyUsed } = (await inspect(connection, query)) ?? {};
  // This throws for a misspelt machine.
  if (summary === undefined) catalog.resolve(instance);
  const { toPublic } = catalog;
  return {
    count: summary?.deadLetters ?? 0,
    messages: messages.map((it) => ({ ...it, from: toPublic(it.from), to: toPublic(it.to) })),
    ...(until !== undefined && { until }),
    ...(isKeyUsed && { isKeyUsed }),
  };
}

async function start(
  connection: ActorConnection,
  request: Parameters<ActorAdmin['start']>[0],
): Promise<RepairResult> {
  assertFields('start', request, ['machine', 'key', 'input']);
  const catalog = await readCatalog(connection);
  const [name, { release: machinesVersion }, { input }] = [
    catalog.resolve(request),
    catalog,
    request,
  ];
  const command = toStored({
    kind: 'send',
    ...name,
    events: [],
    start: { input },
    release: machinesVersion,
  });
  const outcome = await sendRequest<SendResult>(connection, 'execute', command).then(
    ({ created, snapshot }: SendResult): RepairOutcome => ({
      ...name,
      ...(created ? { outcome: 'done' } : { outcome: 'skipped', reason: 'it exists already' }),
      value: snapshot?.value as InstanceSummary['value'],
    }),
    (error: unknown) => failedOutcome(name, error),
  );
  return { instances: [catalog.toPublic(outcome)] };
}

const ownFields: Partial<Record<RepairOperation, readonly string[]>> = {
  send: ['event', 'id', 'create'],
  retry: ['messages', 'hadNoEffect', 'until'],
  discard: ['until'],
};

async function repair(
  connection: ActorConnection,
  operation: RepairOperation,
  request: RepairRequest & {
    readonly event?: unknown;
    readonly id?: string | undefined;
    readonly messages?: boolean | undefined;
    readonly hadNoEffect?: boolean | undefined;
    readonly create?: false | undefined;
    readonly until?: number | undefined;
  },
): Promise<RepairResult> {
  const targetFields = 'where' in Object(request) ? ['where', ...pageFields] : ['machine', 'key'];
  const isSend = operation === 'send';
  assertFields(operation, request, [...targetFields, 'dryRun', ...(ownFields[operation] ?? [])]);
  const { dryRun = false, event, id, messages = false, hadNoEffect, create, until } = request;
  if (![undefined, false].includes(create)) throw new RangeError('create must be false or absent');
  if (until !== undefined) {
    if (!isCount(until)) throw new RangeError('until must come from deadLetters');
    if ('where' in request || dryRun || hadNoEffect)
      throw new RangeError('until cannot be combined with where, dryRun or hadNoEffect');
    if (operation === 'retry' && !messages) throw new RangeError('until needs messages: true');
  }
  if (hadNoEffect !== undefined && typeof hadNoEffect !== 'boolean')
    throw new RangeError('hadNoEffect must be true or false');
  if (typeof messages !== 'boolean') throw new RangeError('messages must be true or false');
  if (typeof dryRun !== 'boolean') throw new RangeError('dryRun must be true or false');
  if (isSend) assertEvent(request);
  const catalog = await readCatalog(connection);
  const { release: machinesVersion, toPublic } = catalog;
  const fields = {
    kind: 'repair',
    operation,
    release: machinesVersion,
    event: event as Packed,
    id,
  } as const;
  const execute = ({ machine, key }: InstanceName, where?: AdminFilter) =>
    (messages ? retryWithMessages : executeRepair)(
      connection,
      copyJson({ ...fields, machine, key, where, hadNoEffect }) as RepairCommand,
    );
  if (!('where' in request)) {
    const name =
      operation === 'discard' ? catalog.resolveReceiver(request) : catalog.resolve(request);
    let outcome: RepairOutcome;
    if (until !== undefined) {
      const command = { kind: 'repair', release: machinesVersion, ...name } as const;
      outcome = await (operation === 'discard'
        ? executeRepair(connection, { ...command, operation: 'discardUntil', until })
        : redeliverSeen(connection, { ...command, operation: 'redeliver' }, until));
    } else if (dryRun) outcome = await plan(connection, operation, name, messages, create);
    // Any filter, even an empty one, skips an instance that does not exist.
    else outcome = await execute(name, create === false ? {} : undefined);
    return { instances: [toPublic(outcome)] };
  }
  const { limit = Number.POSITIVE_INFINITY } = request;
  assertFields(`${operation}: where`, request.where, filterFields);
  const filter = catalog.resolveRepairFilter(request.where);
  const where: AdminFilter = operation === 'discard' ? { ...filter, deadLetters: true } : filter;
  if (where.machine === undefined) throw new RangeError('where must name a machine');
  assertPage(request, Number.MAX_SAFE_INTEGER);
  const instances: RepairOutcome[] = [];
  let cursor = decodeCursor(where, request.cursor);
  do {
    const count = Math.min(limit - instances.length, listLimitMax);
    const { summaries, next } = await (messages || operation === 'forget' ? scanWithMissing : scan)(
      connection,
      where,
      count,
      cursor,
    );
    const selected = summaries.filter(
      (it) => obstacleToRequest(operation, it, messages) === undefined,
    );
    for (let first = 0; first < selected.length; first += repairsAtOnce) {
      const batch = selected.slice(first, first + repairsAtOnce);
      const outcomes = dryRun
        ? batch.map(plannedOutcome)
        : await Promise.all(batch.map((summary) => execute(summary, where)));
      for (const outcome of outcomes) instances.push(toPublic(outcome));
      if (outcomes.some(({ outcome }) => outcome === 'notDone' || outcome === 'unknown'))
        return { instances, isAborted: true };
    }
    cursor = next;
  } while (cursor !== undefined && instances.length < limit);
  return cursor === undefined ? { instances } : { instances, cursor };
}

/** A `retry` with `messages` applies to an instance if either of its two parts does. */
function obstacleToRequest(
  operation: RepairOperation,
  summary: InstanceSummary,
  withMessages: boolean,
): string | undefined {
  const obstacle = obstacleOf(operation, summary);
  return obstacle !== undefined && withMessages ? obstacleOf('redeliver', summary) : obstacle;
}

function plannedOutcome({ machine, key, value }: InstanceSummary): RepairOutcome {
  return { machine, key, outcome: 'planned', value };
}

/** A letter that fails again would get behind later ones, so there must be none of those. */
async function redeliverSeen(
  connection: ActorConnection,
  command: RepairCommand,
  until: number,
): Promise<RepairOutcome> {
  const { machine, key } = command;
  const letters = await inspect(connection, { inspect: 'deadLetters', machine, key });
  if ((letters?.until ?? 0) <= until) return executeRepair(connection, command);
  return {
    machine,
    key,
    outcome: 'rejected',
    reason: 'its dead letters have changed; look at them again',
  };
}

async function plan(
  connection: ActorConnection,
  operation: RepairOperation,
  { machine, key }: InstanceName,
  withMessages: boolean,
  mayCreate = true,
): Promise<RepairOutcome> {
  const receiver =
    withMessages || operation === 'discard' || operation === 'forget'
      ? await inspect(connection, { inspect: 'deadLetters', machine, key })
      : null;
  const instance =
    receiver?.summary ?? (await inspect(connection, { inspect: 'describe', machine, key }));
  if (instance === null) {
    if ((await inspect(connection, { inspect: 'deadLetters', machine, key }))?.isKeyUsed) {
      const outcome = operation === 'forget' ? 'planned' : 'skipped';
      return { machine, key, outcome, reason: usedKeyReason };
    }
    const outcome = operation === 'send' && mayCreate ? 'planned' : 'skipped';
    return { machine, key, outcome, reason: missingReason };
  }
  const reason = obstacleToRequest(operation, instance, withMessages);
  return {
    ...plannedOutcome(instance),
    ...(reason !== undefined && { outcome: 'skipped', reason }),
  };
}

async function retryWithMessages(
  connection: ActorConnection,
  command: RepairCommand,
): Promise<RepairOutcome> {
  const retried = await executeRepair(connection, command);
  if (retried.outcome === 'skipped')
    return executeRepair(connection, { ...command, operation: 'redeliver' });
  if (retried.outcome !== 'done') return retried;
  // The retry has changed what the filter has selected.
  const { where: _, ...unconditional } = command;
  const redelivered = await executeRepair(connection, { ...unconditional, operation: 'redeliver' });
  if (redelivered.outcome !== 'skipped') return redelivered;
  if ([noDeadLettersReason, missingReason].includes(redelivered.reason!)) return retried;
  const reason = `it was resumed, but its dead letters remain: ${redelivered.reason}`;
  return { ...redelivered, outcome: 'rejected', reason };
}

async function executeRepair(
  connection: ActorConnection,
  command: RepairCommand,
): Promise<RepairOutcome> {
  const { machine, key } = command;
  const execute = (next: RepairCommand): Promise<RepairReply> =>
    sendRequest(connection, 'execute', toStored(next));
  try {
    if (['redeliver', 'discard', 'discardUntil'].includes(command.operation)) {
      const { outcome, reason, value } = await repairDeadLetters(command, execute);
      return { machine, key, outcome, ...(reason && { reason }), ...(value && { value }) };
    }
    const reply = await execute(command);
    const latest = await awaitCatchUp(reply, () =>
      sendRequest(connection, 'execute', toStored({ kind: 'catchUp', machine, key })),
    );
    const { backlog } = latest ?? reply;
    const rest = backlog && `it has yet to handle ${backlog} messages`;
    const { outcome, reason = latest?.snapshot.status === 'error' ? failedAgainReason : rest } =
      reply;
    const value = (latest?.snapshot.value as RepairReply['value']) ?? reply.value;
    return { machine, key, outcome, ...(reason && { reason }), ...(value && { value }) };
  } catch (error) {
    return failedOutcome(command, error);
  }
}

function failedOutcome({ machine, key }: InstanceName, error: unknown): RepairOutcome {
  const outcome = error instanceof RaftError ? error.outcome : 'unknown';
  // A bulk repair goes on after any rejection by an instance, even a temporary one.
  const isRejected =
    error instanceof RaftError && error.reason !== undefined && error.code !== 'RAFT_TOO_LARGE';
  const failure = isRejected || outcome === 'done' ? 'rejected' : outcome;
  const reason = asError(error).message;
  return { machine, key, outcome: failure, reason };
}
