/** The simulated links from each group's servers to the other groups, and their partitions. */
import { jsonCodec } from '../../actors/applying/stateMachine.js';
import type { Clock } from '../../actors/time/clock.js';
import type { ServerId } from '../../machines/entry.js';
import type { Heal } from '../faults/heal.js';
import { lasting } from '../faults/lasting.js';
import type { Simulation } from '../simulation.js';
import { rightClock } from '../time/rightClock.js';
import type { VirtualClock } from '../time/virtualClock.js';
import { GroupClient, type GroupClientOptions } from './groupClient.js';
import { PromptPromise } from './promptPromise.js';

/** Server processes use client numbers from here on, in one block of this size per incarnation. */
const numbersFrom = 1_024;

/**
 * The timeout for requests between groups, in virtual ms. It is shorter than in production, so that
 * brief outages cause timeouts.
 */
const timeoutMs = 250;

export class Ways {
  readonly #clock: VirtualClock;
  readonly #groups: ReadonlyMap<string, Simulation<any, any>>;
  readonly #how: Pick<GroupClientOptions, 'codec' | 'beside'>;
  readonly #cutOffs = new Set<{ readonly group: string }>();
  /** The number of processes that each server has started. */
  readonly #processes = new Map<string, number>();

  constructor(
    clock: VirtualClock,
    groups: ReadonlyMap<string, Simulation<any, any>>,
    how: Pick<GroupClientOptions, 'codec' | 'beside'> = {},
  ) {
    this.#clock = clock;
    this.#groups = groups;
    this.#how = how;
  }

  /** Partitions a group from all other groups, until the returned function is called. */
  cutOff(group: string): Heal {
    return lasting(this.#cutOffs, { group }, () => {});
  }

  /**
   * Returns the `execute` function for the process that is about to start on a server. It handles
   * responses only while the process runs, and stops retrying when the process ends.
   */
  from(group: string, id: ServerId): (to: string, command: unknown) => PromptPromise<unknown> {
    const machine = `${group} ${id}`;
    const life = (this.#processes.get(machine) ?? 0) + 1;
    this.#processes.set(machine, life);
    let way: GroupClient | undefined;
    return (to, command) => {
      way ??= this.#wayOf(group, id, life);
      return answerOf(way, to, command, this.#how.codec);
    };
  }

  #wayOf(from: string, id: ServerId, life: number): GroupClient {
    const groups = this.#groups;
    const host = groups.get(from)!.servers.find((server) => server.id === id)!;
    const place = [...groups.keys()].indexOf(from) * 8 + host.number;
    const { actor } = host;
    /** Runs a callback when the process is not paused, unless it has ended. */
    const hear = (run: () => void) => {
      if (host.actor === actor) host.whenRunning(() => host.actor === actor && run());
    };
    const right = rightClock(this.#clock);
    const clock: Clock = {
      ...right,
      schedule: (ms, run) => right.schedule(ms, () => hear(run)),
      defer: (run) => right.defer(() => hear(run)),
    };
    const isCutOff = (to: string) =>
      [...this.#cutOffs].some(({ group }) => group === from || group === to);
    return new GroupClient({
      ...this.#how,
      client: numbersFrom * life + place,
      groups,
      clock,
      timeoutMs,
      isCutOff,
    });
  }
}

function answerOf(
  way: GroupClient,
  to: string,
  command: unknown,
  codec = jsonCodec,
): PromptPromise<unknown> {
  return new PromptPromise((resolve, reject) => {
    way.ask(to, 'command', command, (outcome) => {
      if (outcome.type === 'done') resolve(codec.decode(outcome.bytes));
      else reject(new Error(outcome.type === 'threw' ? outcome.message : outcome.reason));
    });
  });
}
