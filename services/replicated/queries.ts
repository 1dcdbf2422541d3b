/** Serves the reads and watches of one server. */

import type { LogAhead } from '../../actors/applying/logAhead.js';
import type { WorkerFeed } from './leader/activities/workerFeed.js';
import { WorkerReport } from './leader/activities/workerReport.js';
import type { Diagnostics } from './leader/diagnostics.js';
import { reportDeploy } from './leader/inspection/deployReport.js';
import { type InspectQuery, inspect } from './leader/inspection/inspectQueries.js';
import type { Replica } from './log/replica.js';
import { withoutBareTags } from './model/packing/tagPaths.js';
import { Rejection } from './model/rejection.js';
import { encodeRejection } from './model/rejectionCodec.js';
import { parseAddress } from './model/state/instance.js';
import {
  type InstanceQuery,
  type RequestOptions,
  usedKeyRejection,
} from './model/state/instanceCommand.js';
import type { ClaimsQuery } from './model/workerProtocol.js';
import { type CallQuery, readCall, watchCall } from './reads/changes/callOutcomes.js';
import { ChangeFeed, validateAfter } from './reads/changes/changeFeed.js';
import type { Unsubscribe } from './reads/changes/watchable.js';
import { type FeedQuery, FeedReads } from './reads/feeds/readFeed.js';
import type { InstanceViews } from './reads/instanceViews.js';
import { type ScanQuery, scanInstances } from './reads/listing/scanInstances.js';
import type { UpgradeQuery } from './step/adapting/fitCheck.js';

/** A query as every release sends it: without a tag. */
export type WireQuery = RequestOptions &
  (
    | InstanceQuery
    | CallQuery
    | ScanQuery
    | FeedQuery
    | ClaimsQuery
    | UpgradeQuery
    | InspectQuery
    | { readonly inspect: 'workers' }
    | { readonly inspect: 'deploy' }
  );

type Query =
  | { readonly kind: 'instance' | 'changes'; readonly request: InstanceQuery }
  | { readonly kind: 'call'; readonly request: CallQuery }
  | { readonly kind: 'scan'; readonly request: ScanQuery }
  | { readonly kind: 'feed'; readonly request: FeedQuery }
  | { readonly kind: 'claims'; readonly request: ClaimsQuery }
  | { readonly kind: 'upgrade'; readonly request: UpgradeQuery }
  | { readonly kind: 'inspect'; readonly request: InspectQuery }
  | { readonly kind: 'workers' | 'deploy' };

function decodeQuery(request: WireQuery): Query {
  if ('upgrade' in request) return { kind: 'upgrade', request };
  if ('scan' in request) return { kind: 'scan', request };
  if ('feed' in request) return { kind: 'feed', request };
  if ('callId' in request) return { kind: 'call', request };
  if ('claimsOf' in request) return { kind: 'claims', request };
  if ('inspect' in request)
    return request.inspect === 'workers' || request.inspect === 'deploy'
      ? { kind: request.inspect }
      : { kind: 'inspect', request };
  return { kind: request.watch === true ? 'changes' : 'instance', request };
}

/** Throws unless an event would create the instance, so that its initial state stands for it. */
function assertCreatable(views: InstanceViews, address: string): void {
  if (views.store.receipts.isKeyUsed(address)) throw usedKeyRejection(address);
  if (!views.versionCode().explicitMachines?.has(parseAddress(address).machine)) return;
  const remedy = 'call start() first, or use find(), which returns undefined';
  throw new Rejection('missing', `${address} does not exist; ${remedy}`);
}

export interface QuerySources {
  readonly replica: Replica;
  readonly workerFeed: WorkerFeed;
  readonly diagnostics: Diagnostics;
  /** The time up to which this server has applied the heartbeats of workers. */
  appliedUntilMs(): number;
  /** The term of the latest entry that this server has applied, if its log still has that entry. */
  readonly appliedTerm: () => number | undefined;
  /** Whether entries from before this server's start have yet to be applied. */
  readonly isReplaying: () => boolean;
  getLog(): LogAhead<unknown> | undefined;
}

export class Queries {
  readonly feeds: FeedReads;
  readonly #sources: QuerySources;
  readonly #changeFeed: ChangeFeed;

  constructor(sources: QuerySources) {
    this.#sources = sources;
    this.feeds = new FeedReads(sources.replica.context);
    this.#changeFeed = new ChangeFeed(sources.replica.context);
  }

  read(request: WireQuery): object | undefined {
    try {
      return this.#read(decodeQuery(request));
    } catch (thrown) {
      if (request.why !== true) throw thrown;
      return encodeRejection(thrown);
    }
  }

  watch(request: WireQuery, respond: (response: object) => void): Unsubscribe {
    const { replica, workerFeed, isReplaying } = this.#sources;
    const query = decodeQuery(request);
    if (query.kind !== 'changes') replica.context.assertReadable();
    if (query.kind === 'feed') return this.feeds.watch(query.request, respond);
    if (query.kind === 'call') return watchCall(replica.context, query.request, respond);
    if (query.kind === 'claims') return workerFeed.watch(query.request, respond);
    const log = query.kind === 'deploy' && this.#sources.getLog();
    if (log) return reportDeploy(log, () => replica.context.store, isReplaying, respond);
    if (query.kind !== 'changes') throw new Error('only a query with watch: true can be watched');
    const address = replica.context.addressOf(query.request);
    const after = validateAfter(query.request);
    return query.request.untilEnd === true
      ? this.#changeFeed.waitForEnd(address, after, respond)
      : this.#changeFeed.waitForChange(address, after, respond, query.request.base);
  }

  #read(query: Query): object | undefined {
    const { replica, workerFeed, diagnostics } = this.#sources;
    const views = replica.context;
    if (query.kind !== 'changes') views.assertReadable();
    switch (query.kind) {
      case 'instance': {
        const address = views.addressOf(query.request);
        const instance = views.store.get(address);
        if (instance === undefined && query.request.isRead === true)
          assertCreatable(views, address);
        return instance && views.viewOf(instance);
      }
      case 'changes': {
        const [address, after] = [views.addressOf(query.request), validateAfter(query.request)];
        return query.request.untilEnd === true
          ? this.#changeFeed.readEnd(address, after)
          : this.#changeFeed.read(address, after, query.request.base);
      }
      case 'call':
        return readCall(views, query.request);
      case 'scan':
        return scanInstances(views, query.request);
      case 'feed':
        return this.feeds.read(query.request);
      case 'claims':
        return workerFeed.read(query.request);
      case 'upgrade':
        return replica.upgrader.check(query.request);
      case 'inspect':
        return withoutBareTags(inspect(views, diagnostics, query.request, this.#workerReport()));
      case 'deploy':
        throw new Error('the progress of a deploy must be watched');
      default: {
        const report = this.#workerReport();
        return { inspected: report.workers(), waiting: report.waiting() };
      }
    }
  }

  #workerReport(): WorkerReport {
    const { replica, workerFeed, appliedTerm } = this.#sources;
    const nowMs = this.#sources.appliedUntilMs();
    return new WorkerReport(replica.context, workerFeed.workers, nowMs, appliedTerm());
  }
}
