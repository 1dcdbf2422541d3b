/**
 * Monitoring: metrics, probes and logs for the servers of one process.
 *
 * A monitor subscribes to the streams that every server has (`events$`, `steps$`, `syncs$`, and a
 * request timer), and keeps counters and histograms. Everything else is read from `status()` when
 * it is needed. The result is an `Observation`, which is plain data. `/metrics`, `/live` and
 * `/ready` are views of it.
 *
 * Parts:
 * - `source.ts`: what a monitor reads from an embedded server or a key-value server.
 * - `serverMonitor.ts`: the counters of one Raft server, and the rules of readiness.
 *   `catchUpTracker.ts` decides whether the server has caught up.
 * - `metrics.ts`: the table of metrics. `prometheusText.ts` writes the text format.
 * - `routes.ts`: the HTTP routes. `nodeMonitoringHandler.ts` serves them in any framework.
 * - `live/`: the live view.
 * - `logger.ts`, `eventLogging.ts`, `nodeLogging.ts`: log lines.
 *
 * Invariants:
 * - A monitor only reads. It proposes nothing and sends no message, so it answers without a quorum
 *   and does not change a simulated run.
 * - Without a monitor the streams have no subscriber, and no value is created.
 * - No metric carries a key, a value or a client's address, so the number of series is bounded.
 *
 * Limits: a monitor sees one process, and counts from its own creation. Questions about the whole
 * cluster are answered by combining the metrics of all processes (`deploy/alerts.yaml`).
 */
import type { RequestKind } from '../../../../actors/observing/requestTimer.js';
import type { ServerActor } from '../../../../actors/serverActor.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { Histogram } from './histogram.js';
import type { CommandObservation, Observation, ServerObservation } from './observation.js';
import { ServerMonitor } from './serverMonitor.js';
import {
  type Monitorable,
  type MonitoredServer,
  type MonitoredSource,
  serversOf,
  sourceOf,
} from './source.js';

/** The timeout for a disk to report its free space to `measureDisks`, in ms. */
export const diskTimeoutMs = 500;

export class Monitor {
  readonly #targets: Monitorable;
  readonly #clock: Clock;
  readonly #monitors = new Map<object, SourceMonitor>();
  #isDraining = false;
  #isStopped = false;

  /** Throws a TypeError if a target is neither a server nor a cluster, or if two share a name. */
  constructor(targets: Monitorable, clock: Clock) {
    this.#targets = targets;
    this.#clock = clock;
    const names = [...serversOf(targets)]
      .flatMap(([server, group]) => sourceOf(server, group).servers())
      .map(({ actor, name }) => `${actor.id} of ${name}`);
    const duplicate = names.find((name, i) => names.indexOf(name) < i);
    if (duplicate !== undefined)
      throw new TypeError(`two servers are ${duplicate}: pass a Map from names to clusters`);
    this.#currentMonitors();
  }

  /** Returns the current state. Free disk space is as of the latest call of `measureDisks`. */
  observe(): Observation {
    const monitors = this.#currentMonitors();
    return {
      atMs: this.#clock.wallMs(),
      servers: monitors.flatMap((monitor) => monitor.observeServers(this.#isDraining)),
      commands: monitors.map((monitor) => monitor.observeCommands()),
      services: monitors.flatMap(({ source }) => source.keyValue?.() ?? []),
    };
  }

  servers(): readonly MonitoredServer[] {
    return this.#currentMonitors().flatMap(({ source }) => source.servers());
  }

  /** Measures the free space of the disks. Calls `done` after `diskTimeoutMs` at the latest. */
  measureDisks(done: () => void): void {
    const servers = this.#currentMonitors().flatMap((monitor) => monitor.serverMonitors());
    let pendingCount = servers.length + 1;
    const cancelTimeout = this.#clock.schedule(diskTimeoutMs, () => {
      for (const cancel of cancels) cancel();
      done();
    });
    const onMeasured = () => {
      if (--pendingCount > 0) return;
      cancelTimeout();
      done();
    };
    const cancels = servers.map((server) => server.measureDisk(() => onMeasured()));
    onMeasured();
  }

  /** Reports all servers as not ready from now on. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Stops counting. Later observations are empty. */
  stop(): void {
    this.#isStopped = true;
    this.#currentMonitors();
  }

  #currentMonitors(): readonly SourceMonitor[] {
    const servers = serversOf(this.#isStopped ? [] : this.#targets);
    const create = (server: object) => new SourceMonitor(sourceOf(server, servers.get(server)));
    return reconcile(this.#monitors, [...servers.keys()], create);
  }
}

class SourceMonitor {
  readonly source: MonitoredSource;
  readonly #servers = new Map<ServerActor, ServerMonitor>();
  readonly #latencies = { write: new Histogram(), read: new Histogram() };
  readonly #failures = { notDone: 0, unknown: 0 };
  readonly #stopTiming: () => void;
  readonly #labels: Pick<CommandObservation, 'server' | 'group'>;

  constructor(source: MonitoredSource) {
    this.source = source;
    const { actor, name } = source.servers()[0]!;
    this.#labels = { server: actor.id, group: name };
    this.#stopTiming = source.commandTimer().listen(this.#record.bind(this));
    this.serverMonitors();
  }

  serverMonitors(): readonly ServerMonitor[] {
    const servers = new Map(this.source.servers().map((server) => [server.actor, server]));
    const create = (actor: ServerActor) => new ServerMonitor(servers.get(actor)!);
    return reconcile(this.#servers, [...servers.keys()], create);
  }

  observeServers(isDraining: boolean): readonly ServerObservation[] {
    const phase = isDraining ? 'draining' : this.source.phase?.();
    return this.serverMonitors().map((monitor) => {
      const observation = monitor.observe();
      if (phase === 'draining')
        return { ...observation, notLive: undefined, notReady: 'is draining' };
      const notReady = observation.notReady ?? (phase && 'is starting');
      const isAwaitingShards = this.source.isAwaitingShards?.(observation.group);
      return { ...observation, notReady, isAwaitingShards };
    });
  }

  observeCommands(): CommandObservation {
    const { write, read } = this.#latencies;
    const failures = { ...this.#failures };
    return { ...this.#labels, write: write.data(), read: read.data(), failures };
  }

  stop(): void {
    this.#stopTiming();
    for (const monitor of this.#servers.values()) monitor.stop();
  }

  #record(kind: RequestKind, outcome: string, ms: number): void {
    (kind === 'read' ? this.#latencies.read : this.#latencies.write).record(ms);
    if (outcome === 'done' || outcome === 'threw') return;
    // A read has no effect, so a failed read counts as `notDone` even if its outcome is unknown.
    this.#failures[outcome === 'notDone' || kind === 'read' ? 'notDone' : 'unknown']++;
  }
}

/** Creates monitors for new keys and stops those of removed keys. Returns the current monitors. */
function reconcile<K, M extends { stop(): void }>(
  monitors: Map<K, M>,
  keys: readonly K[],
  create: (key: K) => M,
): readonly M[] {
  for (const [key, monitor] of monitors) {
    if (keys.includes(key)) continue;
    monitor.stop();
    monitors.delete(key);
  }
  for (const key of keys) if (!monitors.has(key)) monitors.set(key, create(key));
  return [...monitors.values()];
}
