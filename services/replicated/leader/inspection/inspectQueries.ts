/** Serves an operator's queries in one group: charts, descriptions, histories and messages. */

import type {
  ActivityDescription,
  ActivityWait,
  ChildDescription,
  DeadLetter,
  ErrorDescription,
  HistoryEntry,
  InstanceDescription,
  InstanceDump,
  InstanceName,
  InstanceSummary,
  WaitingMessage,
} from '../../../platform/operations/admin/actorAdmin.js';
import { describedMessagesMax } from '../../../platform/operations/admin/actorAdmin.js';
import type { MachineOverview } from '../../../platform/operations/monitoring/machineOverview.js';
import { parseHistory } from '../../log/applying/historyRecorder.js';
import { instanceLine } from '../../log/instancesSnapshot.js';
import type { Packed } from '../../model/packing/pack.js';
import { type PackedActor, packError, unpackError } from '../../model/packing/packedState.js';
import {
  type Activity,
  addressOf,
  type Instance,
  parseAddress,
} from '../../model/state/instance.js';
import { type Message, waitsSinceMs } from '../../model/state/outbox.js';
import type { InstanceViews } from '../../reads/instanceViews.js';
import { outlineOf } from '../../reads/listing/describeMachines.js';
import { clipEvent, summaryAt } from '../../reads/listing/instanceSummary.js';
import { parkedEventsOf } from '../../step/adapting/droppedConversions.js';
import { publicNameOf } from '../../step/machineVersions.js';
import type { WorkerReport } from '../activities/workerReport.js';
import type { Diagnostics } from '../diagnostics.js';

export type InspectQuery =
  | { readonly inspect: 'charts' }
  | { readonly inspect: 'dump'; readonly page: number }
  | ({ readonly inspect: 'describe' | 'history' | 'deadLetters' } & InstanceName)
  /** This query has no `key`, so that every group serves it. */
  | { readonly inspect: 'messages'; readonly address: string };

export interface InspectReplies {
  readonly charts: {
    readonly release: number;
    readonly machines: readonly (Pick<MachineOverview, 'name' | 'chart'> & {
      /** The name that all other queries and commands use. It differs after a rename. */
      readonly storedName: string;
      readonly indexes?: readonly string[] | undefined;
    })[];
  };
  /** The cursor is the next page of the instance table. */
  readonly dump: InstanceDump;
  readonly describe: InstanceDescription | null;
  readonly history: { readonly entries: readonly HistoryEntry[] } | null;
  readonly messages: readonly WaitingMessage[];
  /** An earlier release responds as it does to `history`. */
  readonly deadLetters: {
    readonly summary?: InstanceSummary | undefined;
    readonly messages?: readonly DeadLetter[];
    /** The number of the newest dead letter. Servers before 0.9.0 do not report it. */
    readonly until?: number | undefined;
    /** Set if the instance has ended and was removed, and its key is still used. */
    readonly isKeyUsed?: true;
  } | null;
}

/** A description omits a longer input, and the payload of a longer event. In characters of JSON. */
const payloadLengthMax = 10_000;
/** A dump takes no further page of the table once it has this many characters. */
const dumpLengthMax = 512 * 1024;

/** The result is wrapped, because an earlier release responds with the state of the instance. */
export function inspect(
  source: InstanceViews,
  diagnostics: Diagnostics,
  query: InspectQuery,
  workers: WorkerReport,
): { readonly inspected: InspectReplies[InspectQuery['inspect']] } {
  const { store } = source;
  if (query.inspect === 'charts') {
    const versionCode = source.versionCode();
    const machines = [...versionCode.machines].map(([storedName, { chart }]) => ({
      name: publicNameOf(versionCode, storedName),
      storedName,
      indexes: store.fieldIndex?.fields.get(storedName),
      chart: outlineOf(chart.original.root),
    }));
    return { inspected: { release: versionCode.version, machines } };
  }
  if (query.inspect === 'dump') return { inspected: dump(source, query.page) };
  if (query.inspect === 'messages') {
    const messages = store.outbox.messagesOf(query.address, store.serves, describedMessagesMax);
    return {
      inspected: messages.map((message) => describeMessage(message, waitsSinceMs(message))),
    };
  }
  const address = addressOf(query.machine, query.key);
  if (query.inspect === 'deadLetters') {
    const letters = store.outbox.deadLetters.of(address);
    const newest = letters.length > 0 && { until: letters.at(-1)!.number };
    const messages = letters.slice(0, describedMessagesMax).map((letter) => ({
      ...describeMessage(letter, waitsSinceMs(letter)),
      error: letter.error!,
    }));
    const key = store.receipts.isKeyUsed(address) && ({ isKeyUsed: true } as const);
    return { inspected: { summary: summaryAt(store, address), messages, ...newest, ...key } };
  }
  const instance = store.get(address);
  if (instance === undefined) return { inspected: null };
  if (query.inspect === 'describe')
    return { inspected: describe(source, diagnostics, instance, workers) };
  return { inspected: { entries: parseHistory(store.histories.get(instance.address)) } };
}

function dump(source: InstanceViews, firstPage: number): InstanceDump {
  const { store, logTimeMs: atMs, getRoom } = source;
  const lines: string[] = [];
  const parked: Record<string, unknown> = {};
  let page: number | undefined = firstPage;
  for (let length = 0; page !== undefined && length < dumpLengthMax;) {
    const { instances, next } = store.table.pagesFrom(page, 1);
    for (const instance of instances) {
      length += lines[lines.push(instanceLine(instance)) - 1]!.length;
      const events = parkedEventsOf(store, instance.address);
      if (events.length === 0) continue;
      parked[instance.address] = events;
      length += JSON.stringify(events).length;
    }
    page = next;
  }
  const { machinesVersion, upgradedFrom, semanticsLevel: level, lastNumber } = store;
  const charts = store.charts && { charts: store.charts.packed };
  const room = page === undefined && getRoom();
  const cursor = page === undefined ? {} : { cursor: String(page) };
  return {
    lines,
    release: machinesVersion,
    upgradedFrom,
    rules: level,
    lastNumber,
    atMs,
    nowMs: source.wallMs(),
    ...(room && { room }),
    ...(Object.keys(parked).length > 0 && { parked }),
    ...charts,
    ...cursor,
  };
}

function describe(
  source: InstanceViews,
  diagnostics: Diagnostics,
  instance: Instance,
  workers: WorkerReport,
): InstanceDescription {
  const { address, failure, reason, pause } = instance;
  const state = source.stateOf(instance);
  const { timers, activities } = failure ?? instance;
  const actors = new Map(state.actors?.map((actor) => [actor.number, actor]));
  const pathOf = (number: number): string => {
    const { id = String(number), parent = 0 } = actors.get(number) ?? {};
    return parent === 0 ? id : `${pathOf(parent)}/${id}`;
  };
  const withStack = (error: ErrorDescription) => ({
    ...error,
    ...diagnostics.stackField(address, error.message),
  });
  const activityActors = new Set(activities.map(({ actor }) => actor));
  const isSuspended = failure !== undefined || pause !== undefined;
  const error = reason ?? state.error;
  return {
    ...summaryAt(source.store, address, state)!,
    machineVersion: source.catalog().version,
    context: state.context,
    ...(state.output !== undefined && { output: state.output }),
    ...(error !== undefined && {
      failure: {
        ...withStack(packError(unpackError(error)) as unknown as ErrorDescription),
        ...(failure?.event && { event: clipEvent(failure.event, payloadLengthMax) }),
      },
    }),
    ...(instance.parent && { parent: parseAddress(instance.parent.address) }),
    children: [...actors.values()]
      .filter(({ number }) => !activityActors.has(number))
      .map((actor) => describeChild(actor, pathOf(actor.number))),
    timers: timers
      .toSorted((a, b) => a.dueMs - b.dueMs)
      .map(({ dueMs, event, to }) => ({
        dueAtMs: dueMs,
        ...(event !== undefined && { event: clipEvent(event, payloadLengthMax) }),
        ...(to !== undefined && { to: pathOf(to) }),
      })),
    activities: activities.map((activity) => ({
      ...describeActivity(activity, isSuspended, workers.waitOf({ instance, activity })),
      ...(activity.lastError && { lastError: withStack(activity.lastError) }),
    })),
    messages: (pause?.inbox ?? [])
      .slice(0, describedMessagesMax)
      .map((message) => describeMessage(message, message.atMs)),
  };
}

function describeChild(
  { src, state, snapshot, link }: PackedActor,
  path: string,
): ChildDescription {
  const { status, value, context } = Object(state ?? snapshot) as ChildDescription;
  return {
    path,
    source: src,
    ...(link && { instance: parseAddress(link.address) }),
    status,
    ...(state !== undefined && { value: value! }),
    ...(context !== undefined && { context }),
  };
}

function describeActivity(
  activity: Activity,
  isSuspended: boolean,
  waitsFor: ActivityWait | undefined,
): ActivityDescription {
  const { id, source, input, claim, uid, attempt = 0, failures = 0, notBeforeMs } = activity;
  const ownPhase = claim === undefined ? 'backoff' : 'running';
  const phase = waitsFor === undefined ? ownPhase : 'waiting';
  return {
    id,
    source,
    ...(input !== undefined && JSON.stringify(input).length <= payloadLengthMax && { input }),
    ...(activity.checkpoint && { checkpoint: activity.checkpoint.value }),
    phase: isSuspended ? 'suspended' : phase,
    ...(waitsFor && !isSuspended && { waitsFor }),
    ...(claim?.worker !== undefined && !isSuspended && !claim.isOffer && { worker: claim.worker }),
    attempt,
    failures,
    ...(uid !== undefined && { idempotencyKey: uid }),
    ...(notBeforeMs !== undefined && !isSuspended && { nextRetryAtMs: notBeforeMs }),
  };
}

function describeMessage({ from, to, event }: Message, sinceMs: number): WaitingMessage {
  const clipped = clipEvent(JSON.parse(event) as Packed, payloadLengthMax);
  return { from: parseAddress(from), to: parseAddress(to), event: clipped, sinceMs };
}
