/** Lets the outcomes of the activities that end in one event-loop tick share a log entry. */
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { commandLimits } from '../../model/state/instanceCommand.js';
import type { SettleCommand, SystemCommand } from '../../model/systemCommand.js';

/** A batch takes no further outcome once its JSON has this many characters. */
const batchLengthMax = 256 * 1024;

type Proposer = Pick<LeaderContext<SystemCommand>, 'clock' | 'propose'>;

export class OutcomeBatcher {
  readonly #proposer: Proposer;
  #outcomes: SettleCommand[] = [];
  #listeners: (() => void)[] = [];
  #length = 0;

  constructor(proposer: Proposer) {
    this.#proposer = proposer;
  }

  /** Calls `onSettled` once the entry is applied or lost. It may have skipped the outcome. */
  propose(outcome: SettleCommand, onSettled: () => void): void {
    if (this.#outcomes.push(outcome) === 1) this.#proposer.clock.defer(() => this.flush());
    this.#listeners.push(onSettled);
    this.#length += JSON.stringify(outcome).length;
    if (this.#outcomes.length === commandLimits.eventsMax || this.#length >= batchLengthMax)
      this.flush();
  }

  flush(): void {
    const [outcomes, listeners] = [this.#outcomes, this.#listeners];
    if (outcomes.length === 0) return;
    this.clear();
    const command = outcomes.length === 1 ? outcomes[0]! : { kind: 'settleAll' as const, outcomes };
    this.#proposer.propose(command, () => {
      for (const listener of listeners) listener();
    });
  }

  /** Drops the outcomes that are not proposed yet. */
  clear(): void {
    [this.#outcomes, this.#listeners, this.#length] = [[], [], 0];
  }
}
