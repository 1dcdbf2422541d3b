/**
 * The live view: a read-only page that shows a running cluster, fed by Server-Sent Events.
 *
 * While the page is open, the process makes four frames a second and sends each to all viewers. A
 * frame is complete in itself: it holds the current state and the totals of the counters. The page
 * keeps the history and computes the rates. If its stream ends, it continues with a peer's.
 *
 * Parts:
 * - `liveFrame.ts`: the frame. This file makes frames from a monitor's observations.
 * - `groupHealth.ts`: whether a group serves, and how many servers it can lose.
 * - `leaderReport.ts`: a follower asks its leader about the other followers.
 * - `peerViews.ts`: the members exchange the URLs of their pages.
 * - `nodeLiveRoutes.ts`: the page and the stream. `nodeLiveAccess.ts`: who may see them.
 * - `ui/liveView`: the page, which draws with `ui/components`. `tools/bundling/livePage.ts` bundles
 *   it.
 *
 * Invariants:
 * - Without a viewer there is no timer and no request. Nothing is ever proposed.
 * - A viewer that is not ready for a frame misses it, so no queue grows.
 * - A frame has no value and no context. It has keys and errors of failed instances only with
 *   `showKeys`.
 *
 * Limits: a frame describes the groups that have a server in this process, and the commands of this
 * process. A role that lasts less than a frame's interval may not be seen.
 */
import type { ServerActor } from '../../../../../actors/serverActor.js';
import type { Cancel, Clock } from '../../../../../actors/time/clock.js';
import { clipRanges, countShardsByGroup } from '../../../sharding/shardable/shardRanges.js';
import type { ShardStatus } from '../../../sharding/shards/shardStatus.js';
import { bucketBoundsMs, type HistogramData } from '../histogram.js';
import type { HasMachineOverviews } from '../machineOverview.js';
import type { Monitor } from '../monitor.js';
import type { Observation, ServerObservation } from '../observation.js';
import { groupHealth } from './groupHealth.js';
import { LeaderReport } from './leaderReport.js';
import type { LiveFrame, LiveGroup } from './liveFrame.js';
import { PeerViews } from './peerViews.js';

export const frameIntervalMs = 250;
export const viewersMax = 32;
/** A viewer that has missed this many frames in a row is disconnected. */
export const missedFramesMax = 120;
const errorLengthMax = 300;

export interface Viewer {
  /** Sends a frame as JSON. Skips it and returns false if the previous frame is still unread. */
  offer(json: string): boolean;
  end(reason: 'closed' | 'stalled'): void;
}

export interface FeedOptions {
  readonly showKeys: boolean;
  readonly peers: readonly string[];
  /** The URL of this process's page. */
  readonly url?: string | undefined;
}

export class LiveFeed {
  readonly peerViews: PeerViews;
  readonly #monitor: Monitor;
  readonly #clock: Clock;
  readonly #options: FeedOptions;
  readonly #missedByViewer = new Map<Viewer, number>();
  #reports = new Map<ServerActor, LeaderReport>();
  #cancelTimer: Cancel | undefined;

  constructor(monitor: Monitor, clock: Clock, options: FeedOptions) {
    this.#monitor = monitor;
    this.#clock = clock;
    this.#options = options;
    this.peerViews = new PeerViews(monitor, options.url);
  }

  get isFull(): boolean {
    return this.#missedByViewer.size >= viewersMax;
  }

  add(viewer: Viewer): void {
    this.#missedByViewer.set(viewer, 0);
    this.#cancelTimer ??= this.#clock.schedule(0, () => this.#broadcast());
  }

  remove(viewer: Viewer): void {
    if (!this.#missedByViewer.delete(viewer) || this.#missedByViewer.size > 0) return;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const report of this.#reports.values()) report.close();
    this.#reports.clear();
    this.peerViews.close();
  }

  /** Ends the streams of all current viewers. */
  close(): void {
    for (const viewer of this.#missedByViewer.keys()) this.#end(viewer, 'closed');
  }

  #end(viewer: Viewer, reason: 'closed' | 'stalled'): void {
    this.remove(viewer);
    viewer.end(reason);
  }

  /** Sends the next frame early, so that viewers learn of a new peer in case this process dies. */
  #broadcastSoon(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = this.#clock.schedule(0, () => this.#broadcast());
  }

  #broadcast(): void {
    this.#cancelTimer = this.#clock.schedule(frameIntervalMs, () => this.#broadcast());
    let json: string;
    try {
      json = JSON.stringify(this.#frame());
    } catch {
      // A failed server's state machine may throw. Uncaught in a timer, that crashes the process.
      return this.close();
    }
    for (const [viewer, missedCount] of this.#missedByViewer) {
      if (viewer.offer(json)) this.#missedByViewer.set(viewer, 0);
      else if (missedCount < missedFramesMax) this.#missedByViewer.set(viewer, missedCount + 1);
      else this.#end(viewer, 'stalled');
    }
  }

  #frame(): LiveFrame {
    const observation = this.#monitor.observe();
    const { servers, commands, services } = observation;
    const names = new Set(servers.map(({ group }) => group));
    const unusedReports = this.#reports;
    this.#reports = new Map();
    const groups = [...names].map((name) => this.#group(name, observation, unusedReports));
    for (const report of unusedReports.values()) report.close();
    const plannedGroups = servers.flatMap(({ shards }) =>
      Object.keys(shards?.status.plan.groups ?? {}),
    );
    this.peerViews.poll(() => this.#broadcastSoon());
    return {
      atMs: this.#clock.monotonicMs(),
      servers: [...new Set(servers.map(({ status }) => status.id))],
      ownUrl: this.peerViews.ownUrl,
      peers: this.#options.peers,
      foundPeers: this.peerViews.urls,
      groups,
      otherGroups: [...new Set(plannedGroups)].filter((name) => !names.has(name)),
      latencies: {
        write: sumOfBuckets(commands.map(({ write }) => write)),
        read: sumOfBuckets(commands.map(({ read }) => read)),
        sync: sumOfBuckets(servers.map(({ syncs }) => syncs)),
      },
      failedCommands: commands.reduce(
        (n, { failures }) => n + failures.notDone + failures.unknown,
        0,
      ),
      isMemoryFull: services.some(({ isFull }) => isFull),
    };
  }

  /** Describes a group. Moves its `LeaderReport`, if used, from `unusedReports` to `#reports`. */
  #group(
    name: string,
    { servers, services }: Observation,
    unusedReports: Map<ServerActor, LeaderReport>,
  ): LiveGroup {
    const local = servers.filter(({ group }) => group === name);
    const { status, shards, knownCommitIndex } = local.reduce((a, b) =>
      freshnessOf(b) > freshnessOf(a) ? b : a,
    );
    const { actor, stateMachine } = this.#monitor
      .servers()
      .find((server) => server.name === name && server.actor.id === status.id)!;
    const report = unusedReports.get(actor) ?? new LeaderReport(actor);
    unusedReports.delete(actor);
    this.#reports.set(actor, report);
    const followers = report.poll() ?? (status.role === 'leader' ? status.followers : undefined);
    const failed = this.#options.showKeys ? (status.failures?.first ?? []) : [];
    return {
      name,
      term: status.term,
      ...groupHealth({ actor, status, followers, local: local.map((server) => server.status) }),
      commitIndex: knownCommitIndex,
      keyCount: services.find(({ keysByGroup }) => name in keysByGroup)?.keysByGroup[name],
      shardCount: shards?.status.owned.reduce((n, { first, last }) => n + last - first + 1, 0),
      moves: shards?.status.open ?? [],
      plannedMoves: shards ? plannedMovesOf(name, shards.status) : [],
      blockedMoves: shards?.blocked ?? [],
      machines: (stateMachine as Partial<HasMachineOverviews>)?.machineOverviews?.() ?? [],
      failedInstances: failed.map((it) => ({ ...it, error: it.error.slice(0, errorLengthMax) })),
    };
  }
}

/** Ranks a group's servers: the higher the rank, the more current the server's view. */
function freshnessOf({ status: { role, term, leaderId } }: ServerObservation): number {
  if (role === 'stopped') return -1;
  return 3 * term + Number(leaderId !== undefined) + Number(role === 'leader');
}

function plannedMovesOf(name: string, { owned, plan }: ShardStatus): LiveGroup['plannedMoves'] {
  const counts = countShardsByGroup(owned.flatMap((range) => clipRanges(plan.ranges, range)));
  return [...counts].filter(([group]) => group !== name);
}

function sumOfBuckets(histograms: readonly HistogramData[]): number[] {
  return Array.from({ length: bucketBoundsMs.length + 1 }, (_, bucket) =>
    histograms.reduce((sum, { counts }) => sum + counts[bucket]!, 0),
  );
}
