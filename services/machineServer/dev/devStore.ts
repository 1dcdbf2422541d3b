/**
 * A single server whose code may change between any two starts, without a new `version`.
 *
 * New code must never run on old log entries. So the server snapshots soon after each change, and
 * before it stops. Entries that a crash leaves after the snapshot are replayed under the history
 * check, which fails the start if their results would differ.
 *
 * If the charts have changed, `convert` first adapts the instances as an upgrade does. It runs a
 * server that has neither timers nor activities and whose clock stands still, changes its state
 * outside the log, and takes a snapshot. That is sound only because there is no other server.
 */
import { createMachine } from 'xstate';
import type { LeaderCleanup } from '../../../actors/applying/leaderContext.js';
import type { StateMachine } from '../../../actors/applying/stateMachine.js';
import { RaftError } from '../../../actors/raftError.js';
import { createServer, type Server } from '../../../actors/server.js';
import type { LogStore } from '../../../actors/store/logStore.js';
import type { Cancel, Clock } from '../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../actors/time/retry.js';
import { memoryNetwork } from '../../../actors/transport/memoryTransport.js';
import type { Instances } from '../../replicated/instances.js';
import { definitionOf, type Replicated, replicate } from '../../replicated/replicate.js';
import { describeUnfit, type UnfitInstance } from '../../replicated/versions/findUnfitInstances.js';
import { boundMembers } from '../../sharding/shardable/delegateMembers.js';
import { releaseOf, type Skeleton } from './skeleton.js';

export const devIdentity = { id: 'dev', cluster: 'dev', servers: { dev: 'dev' } } as const;

export interface DevPlatform {
  readonly clock: Clock;
  /** Returns the store, which must be bootstrapped with `devIdentity`. */
  readonly createStore: () => LogStore;
}

type AnyStateMachine = StateMachine<any, any, any, any>;

/** A snapshot follows a change after this many ms, or after ten times its last duration. */
const snapshotDelayMs = 200;

export class DevStore {
  readonly server: Server<any, any, any, any>;
  readonly instances: Instances;
  readonly #clock: Clock;
  #isQuiet: boolean;
  #stopLeading: LeaderCleanup | undefined;
  #failure: Error | undefined;
  #cancelSnapshot: Cancel | undefined;
  #snapshot: Promise<void> = Promise.resolve();

  constructor(machines: Replicated<any>, { clock, createStore }: DevPlatform, isQuiet = false) {
    this.#clock = clock;
    this.#isQuiet = isQuiet;
    this.instances = machines(devIdentity.id) as unknown as Instances;
    this.server = createServer({
      ...devIdentity,
      stateMachine: () => this.#withQuietMode(this.instances),
      transport: memoryNetwork({ defer: (run) => clock.defer(run) }).transport(devIdentity.id),
      store: createStore(),
      clock,
    });
    this.server.events$.subscribe((event) => {
      if (event.type === 'failed') this.#failure = event.error;
    });
  }

  /** Resolves once the whole log is applied. On failure, the server is stopped. */
  async start(): Promise<void> {
    try {
      await this.server.start();
      await this.#untilApplied();
      if (!this.#isQuiet) this.#snapshotAfter(snapshotDelayMs);
    } catch (error) {
      await this.server.stop();
      throw error;
    }
  }

  /** Ends timers and activities, snapshots the whole log, and stops. Clients must have stopped. */
  async stop(): Promise<void> {
    this.#isQuiet = true;
    this.#cancelSnapshot?.();
    this.#endLeaderTasks();
    try {
      await this.#snapshot;
      while (this.#failure === undefined && this.#hasUncoveredEntries) {
        await this.#untilApplied();
        await this.server.takeSnapshot();
      }
    } finally {
      await this.server.stop();
    }
  }

  #withQuietMode(machine: AnyStateMachine): AnyStateMachine {
    return {
      ...boundMembers(machine),
      dueMs: () => (this.#isQuiet ? undefined : machine.dueMs!()),
      lead: (context) => {
        if (!this.#isQuiet) this.#stopLeading = machine.lead!(context);
        return () => this.#endLeaderTasks();
      },
    };
  }

  #endLeaderTasks(): void {
    this.#stopLeading?.();
    this.#stopLeading = undefined;
  }

  get #hasUncoveredEntries(): boolean {
    const { snapshotIndex, lastIndex } = this.server.status();
    return snapshotIndex < lastIndex;
  }

  /** Waits until the server leads, and has applied the entries that it had at that moment. */
  async #untilApplied(): Promise<void> {
    for (let index: number | undefined; ; await sleep(this.#clock, backoffMs('request'))) {
      if (this.#failure !== undefined) throw this.#failure;
      const { role, lastIndex, lastApplied } = this.server.status();
      if (role === 'leader') index ??= lastIndex;
      if (index !== undefined && lastApplied >= index) return;
    }
  }

  #snapshotAfter(delayMs: number): void {
    this.#cancelSnapshot = this.#clock.schedule(delayMs, () => {
      const startedMs = this.#clock.monotonicMs();
      // The server reports a failed snapshot as an event, and the next round tries again.
      const taken = this.#hasUncoveredEntries ? this.server.takeSnapshot() : Promise.resolve();
      this.#snapshot = taken
        .catch(() => {})
        .then(() => {
          if (this.#isQuiet || this.#failure !== undefined) return;
          const durationMs = this.#clock.monotonicMs() - startedMs;
          this.#snapshotAfter(Math.max(snapshotDelayMs, 10 * durationMs));
        });
    });
  }
}

/** Some instances do not fit the new machines. Nothing was changed. */
export class UnfitInstances extends RaftError {
  readonly unfit: readonly UnfitInstance[];

  constructor(unfit: readonly UnfitInstance[]) {
    const remedy = "undo the edit, or pass onUnfit: 'forget' to remove them";
    super('RAFT_VERSION', 'notDone', `${unfitText(unfit, 'do not fit the machines')}\n${remedy}`);
    this.unfit = unfit;
  }
}

const listedMax = 10;

export function unfitText(unfit: readonly UnfitInstance[], predicate: string): string {
  const lines = unfit.slice(0, listedMax).map(({ machine, key, state, reason }) => {
    return `  ${machine} ${JSON.stringify(key)} in ${JSON.stringify(state)}: ${reason}`;
  });
  if (unfit.length > listedMax) lines.push(`  and ${unfit.length - listedMax} more`);
  return [`these instances ${predicate}:`, ...lines].join('\n');
}

/**
 * Adapts the stored instances from the charts in `skeleton` to `machines`, and resolves with those
 * that it has forgotten. Without `mayForget`, rejects with {@link UnfitInstances} instead.
 */
export async function convert(
  machines: Replicated<any>,
  skeleton: Skeleton,
  { clock, createStore, mayForget }: DevPlatform & { readonly mayForget: boolean },
): Promise<readonly UnfitInstance[]> {
  const platform = { clock: { ...clock, wallMs: () => 0 }, createStore };
  const store = new DevStore(standInFor(skeleton, machines), platform, true);
  await store.start();
  try {
    const release = definitionOf(machines).releases.newest;
    const unfit = store.instances
      .convert({ previous: releaseOf(skeleton, release), release })
      .toSorted(([a], [b]) => (a.address < b.address ? -1 : 1))
      .map(([instance, error]) => describeUnfit(release, instance, error));
    if (unfit.length > 0 && !mayForget) throw new UnfitInstances(unfit);
    await store.server.takeSnapshot();
    return unfit;
  } finally {
    await store.server.stop();
  }
}

/** Returns machines that can open the data: they have its version, and each stored name. */
function standInFor({ version, machines: charts }: Skeleton, replicated: Replicated<any>) {
  const { machines, options, releases } = definitionOf(replicated);
  if (version < releases.newest.version && releases.has(version)) return replicated;
  const removed = Object.keys(charts)
    .filter((name) => !releases.newest.machines.has(name))
    .map((name) => [name, createMachine({})]);
  const { before: _, ...ownOptions } = options;
  return replicate({ ...Object.fromEntries(removed), ...machines }, { ...ownOptions, version });
}
