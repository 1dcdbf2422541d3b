/**
 * The single server of development. An edit is a deploy to a group of one, except that the newest
 * machines always run, whatever their `version` and `before` are.
 */
import { RaftError } from '../../../../actors/raftError.js';
import { createServer, type Server } from '../../../../actors/server.js';
import type { LogStore } from '../../../../actors/store/logStore.js';
import type { Clock } from '../../../../actors/time/clock.js';
import { backoffMs, sleep } from '../../../../actors/time/retry.js';
import { memoryNetwork } from '../../../../actors/transport/memoryTransport.js';
import { describeUnfit, type UnfitInstance } from '../../admin/findUnfitInstances.js';
import type { Instances } from '../../instances.js';
import { toStored } from '../../model/state/commandCodec.js';
import { parseAddress } from '../../model/state/instance.js';
import type { ChartSet } from '../../model/state/storedCharts.js';
import { definitionOf, type Replicated } from '../../replicate.js';
import type { Obstacle } from '../../step/adapting/fitCheck.js';
import type { CodeVersions } from '../../step/machineVersions.js';
import { MigrationTimeout } from '../../step/timeLimit.js';

export const devIdentity = { id: 'dev', cluster: 'dev', servers: { dev: 'dev' } } as const;

export interface DevPlatform {
  readonly clock: Clock;
  /** Returns the store, which must be bootstrapped with `devIdentity`. */
  readonly createStore: () => LogStore;
}

export class DevStore {
  readonly server: Server<any, any, any, any>;
  readonly #instances: Instances;
  readonly #codeVersions: CodeVersions;
  readonly #clock: Clock;
  #failure: Error | undefined;

  /** `assumedCharts` are those of the stored instances, if the log does not record them. */
  constructor(
    machines: Replicated<any>,
    { clock, createStore }: DevPlatform,
    assumedCharts?: ChartSet,
  ) {
    this.#clock = clock;
    this.#codeVersions = definitionOf(machines).codeVersions;
    this.#codeVersions.isDevelopment = true;
    this.#instances = machines(devIdentity.id) as unknown as Instances;
    this.#instances.assumedCharts = assumedCharts;
    this.server = createServer({
      ...devIdentity,
      stateMachine: () => this.#instances as never,
      transport: memoryNetwork({ defer: (run) => clock.defer(run) }).transport(devIdentity.id),
      store: createStore(),
      clock,
    });
    this.server.events$.subscribe((event) => {
      if (event.type === 'failed') this.#failure = event.error;
    });
  }

  /**
   * Resolves once the machines are active, with the instances that it has forgotten for that.
   * Without `mayForget`, rejects with {@link UnfitInstances} instead, and stops the server.
   */
  async start(mayForget: boolean): Promise<readonly UnfitInstance[]> {
    try {
      await this.server.start();
      return await this.#untilActive(mayForget);
    } catch (error) {
      await this.server.stop();
      throw error;
    }
  }

  async #untilActive(mayForget: boolean): Promise<readonly UnfitInstance[]> {
    const deployment = this.#instances.deployment()!;
    const forgotten = new Map<string, Obstacle>();
    for (let index: number | undefined; ; await sleep(this.#clock, backoffMs('request'))) {
      if (this.#failure !== undefined) throw this.#failure;
      const { role, lastIndex, lastApplied } = this.server.status();
      if (role === 'leader') index ??= lastIndex;
      if (index === undefined || lastApplied < index) continue;
      if (!deployment.lacksCode)
        return describeUnfit(this.#codeVersions.newest, forgotten.values());
      const obstacles = deployment.unfit ?? [];
      // After a timeout the check does not go on, so forgetting that instance would not help.
      const hasTimedOut = obstacles.some(([, error]) => error instanceof MigrationTimeout);
      if (obstacles.length > 0 && (!mayForget || hasTimedOut))
        throw new UnfitInstances(describeUnfit(this.#codeVersions.newest, obstacles));
      for (const obstacle of obstacles) {
        const [{ address }] = obstacle;
        forgotten.set(address, obstacle);
        await this.server.execute(toStored({ kind: 'forget', ...parseAddress(address) }));
      }
    }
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
