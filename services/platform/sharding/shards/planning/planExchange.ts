/** Exchanges plans between leaders. The receiver responds with its status and newest plan. */
import type { LeaderContext } from '../../../../../actors/applying/leaderContext.js';
import type { ShardOrder, ShardVerdict } from '../controlCommands.js';
import { hasProvisionalPlan } from '../identity/provisionalPlan.js';
import type { ShardCodec } from '../shardCodec.js';
import { type ShardConfiguration, supersedes } from '../shardConfiguration.js';
import type { ShardStatus } from '../shardStatus.js';

/** Connects a group to the other groups. */
export interface ShardNeighbours<C> {
  /** Executes a command in a group, at least once. If the promise rejects, the caller retries. */
  execute(group: string, command: C): Promise<unknown>;
}

export interface PlanExchangeOptions<C> {
  readonly leaderContext: LeaderContext<C>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  readonly plan: () => ShardConfiguration;
  /** Whether the plan is provisional, and must not be sent (`../identity/provisionalPlan.ts`). */
  readonly isProvisional: () => boolean;
}

export class PlanExchange<C> {
  readonly #options: PlanExchangeOptions<C>;

  constructor(options: PlanExchangeOptions<C>) {
    this.#options = options;
  }

  /**
   * Sends the plan to a group. Once the group has adopted the plan, calls `onStatus` with the
   * group's status. The status is undefined if the group did not respond or has a different plan. A
   * different plan is also proposed to the sender's own log, unless it is provisional.
   */
  sendPlan(group: string, onStatus: (status?: ShardStatus) => void): void {
    const { neighbours, codec, plan, isProvisional, leaderContext } = this.#options;
    if (isProvisional()) return void leaderContext.clock.schedule(0, () => onStatus());
    const configuration = plan();
    const onResult = (result: unknown) => {
      const response = codec.readAnswer(result) as ShardVerdict | undefined;
      if (response?.verdict !== 'followed') return onStatus();
      const { status } = response;
      const isAdopted =
        !supersedes(status.plan, configuration) &&
        !this.#rejectsTakeover(status.plan, configuration);
      if (isAdopted) return onStatus(status);
      if (!hasProvisionalPlan(group, status)) this.#mergePlan(status.plan);
      onStatus();
    };
    neighbours
      .execute(group, codec.order({ order: 'follow', configuration }))
      .then(onResult, () => onStatus());
  }

  /** A group rejects our takeover if the old planner's plan has changes that our plan lacks. */
  #rejectsTakeover(theirs: ShardConfiguration, ours: ShardConfiguration): boolean {
    return (theirs.takeovers?.length ?? 0) < (ours.takeovers?.length ?? 0);
  }

  #mergePlan(theirs: ShardConfiguration): void {
    const { leaderContext, codec, plan } = this.#options;
    const isNewer = supersedes(theirs, plan());
    const command: ShardOrder = isNewer
      ? { order: 'follow', configuration: theirs }
      : { order: 'plan', event: { type: 'learn', configuration: theirs } };
    leaderContext.propose(codec.order(command));
  }
}
