/** Simulates the links between groups, and network partitions between them. */
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/state/entry.js';
import { addActiveFault, type Heal } from '../heal.js';
import type { Simulation } from '../simulation.js';
import { exactClock } from '../time/exactClock.js';
import type { VirtualClock } from '../time/virtualClock.js';
import { GroupClient, type GroupClientOptions } from './groupClients.js';
import { SyncPromise } from './syncPromise.js';

/**
 * The lowest client number that servers use for their requests to other groups. Client numbers are
 * divided into blocks of this size, and a server moves to the next block each time it restarts.
 */
const clientNumberBase = 1_024;

/** The timeout of requests between groups. It is short, so that brief outages trigger it. */
const timeoutMs = 250;

export class GroupLinks {
  readonly #clock: VirtualClock;
  readonly #groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly #clientOptions: Pick<GroupClientOptions, 'codec' | 'colocatedWith'>;
  readonly #cutOffs = new Set<{ readonly group: string }>();
  readonly #incarnationByServer = new Map<string, number>();

  constructor(
    clock: VirtualClock,
    groups: ReadonlyMap<string, Simulation<any, any>>,
    clientOptions: Pick<GroupClientOptions, 'codec' | 'colocatedWith'> = {},
  ) {
    this.#clock = clock;
    this.#groups = groups;
    this.#clientOptions = clientOptions;
  }

  /** Partitions a group from all other groups, until the returned function is called. */
  cutOff(group: string): Heal {
    return addActiveFault(this.#cutOffs, { group });
  }

  isCutOff(group: string): boolean {
    return [...this.#cutOffs].some((cutOff) => cutOff.group === group);
  }

  /**
   * Returns the function with which a newly started server executes commands in other groups. Once
   * the server's process has ended, responses are ignored and retries stop.
   */
  connect(group: string, id: ServerId): (to: string, command: unknown) => SyncPromise<unknown> {
    const serverKey = `${group} ${id}`;
    const incarnation = (this.#incarnationByServer.get(serverKey) ?? 0) + 1;
    this.#incarnationByServer.set(serverKey, incarnation);
    let client: GroupClient | undefined;
    return (to, command) => {
      client ??= this.#createClient(group, id, incarnation);
      return executeIn(client, to, command, this.#clientOptions.codec);
    };
  }

  #createClient(from: string, id: ServerId, incarnation: number): GroupClient {
    const groups = this.#groups;
    const host = groups.get(from)!.servers.find((server) => server.id === id)!;
    const serverIndex = [...groups.keys()].indexOf(from) * 8 + host.number;
    const { actor } = host;
    /** Runs a callback once the process is not paused. Drops it if the process has ended. */
    const runInProcess = (run: () => void) => {
      if (host.actor === actor) host.whenRunning(() => host.actor === actor && run());
    };
    const baseClock = exactClock(this.#clock);
    const clock: Clock = {
      ...baseClock,
      schedule: (ms, run) => baseClock.schedule(ms, () => runInProcess(run)),
      defer: (run) => baseClock.defer(() => runInProcess(run)),
    };
    const isCutOff = (to: string) => this.isCutOff(from) || this.isCutOff(to);
    const client = clientNumberBase * incarnation + serverIndex;
    // The caller is on a machine of its own. If it shared the location of a server of the target
    // group, a lasting fault of that one server would cut it off from a healthy majority.
    const colocatedWith = groups.get(from)!.servers.length;
    const options = { client, groups, clock, timeoutMs, isCutOff, caller: from };
    return new GroupClient({ colocatedWith, ...this.#clientOptions, ...options });
  }
}

function executeIn(
  client: GroupClient,
  to: string,
  command: unknown,
  codec = jsonCodec,
): SyncPromise<unknown> {
  return new SyncPromise((resolve, reject) => {
    client.send(to, 'command', command, (outcome) => {
      if (outcome.type === 'done') resolve(codec.decode(outcome.bytes));
      else reject(new Error(outcome.type === 'threw' ? outcome.message : outcome.reason));
    });
  });
}
