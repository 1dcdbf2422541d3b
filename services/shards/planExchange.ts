/**
 * What leaders tell each other of the plan: whoever is asked to follow it answers with what it has,
 * and with a newer plan, if it knows one.
 */
import type { Office } from '../../actors/applying/office.js';
import type { ShardCodec } from './shardCodec.js';
import { replaces, type ShardConfiguration } from './shardConfiguration.js';
import type { ShardOrder, ShardVerdict } from './shardOrder.js';
import type { ShardStatus } from './shardStatus.js';

/** The way to the other groups. */
export interface ShardNeighbours<C> {
  /**
   * Has the group with this name apply a command, at least once, and answers with what came of it.
   * Rejects where that is not known: it is given again then.
   */
  execute(group: string, command: C): Promise<unknown>;
}

export interface PlanTalkOptions<C> {
  readonly office: Office<C>;
  readonly codec: ShardCodec<C, unknown>;
  readonly neighbours: ShardNeighbours<C>;
  /** The newest that this group knows. */
  readonly plan: () => ShardConfiguration;
}

export class PlanTalk<C> {
  readonly #options: PlanTalkOptions<C>;

  constructor(options: PlanTalkOptions<C>) {
    this.#options = options;
  }

  /**
   * Tells a group the plan. Calls `heard` with what the group has, once it knows this plan; without
   * anything if there was no answer, or if it has another plan: that comes into the log here.
   */
  tell(group: string, heard: (status?: ShardStatus) => void): void {
    const { neighbours, codec, plan } = this.#options;
    const configuration = plan();
    const answered = (answer: unknown) => {
      const verdict = codec.readAnswer(answer) as ShardVerdict | undefined;
      if (verdict?.verdict !== 'followed') return heard();
      const { status } = verdict;
      const isSame =
        !replaces(status.plan, configuration) && !this.#objects(status.plan, configuration);
      if (isSame) return heard(status);
      this.#hear(status.plan);
      heard();
    };
    neighbours
      .execute(group, codec.order({ order: 'follow', configuration }))
      .then(answered, () => heard());
  }

  /** Whether a group keeps an older plan: the one who took over did not know all of it. */
  #objects(theirs: ShardConfiguration, ours: ShardConfiguration): boolean {
    return (theirs.takeovers?.length ?? 0) < (ours.takeovers?.length ?? 0);
  }

  #hear(theirs: ShardConfiguration): void {
    const { office, codec, plan } = this.#options;
    const isNewer = replaces(theirs, plan());
    const order: ShardOrder = isNewer
      ? { order: 'follow', configuration: theirs }
      : { order: 'plan', event: { type: 'learn', configuration: theirs } };
    office.propose(codec.order(order));
  }
}
