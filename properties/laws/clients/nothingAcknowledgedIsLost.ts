/**
 * Once an entry is acknowledged to a client, every later leader has that entry. This follows from
 * Leader Completeness if only committed entries are acknowledged. The check does not assume that,
 * and relies only on the responses to clients.
 */
import type { Applied, ServerStep } from '../../../actors/serverActor.js';
import { roleOf } from '../../../machines/server.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, ObservedClientEvent, Watch } from '../../../sim/law.js';

export const nothingAcknowledgedIsLost: Law = {
  name: 'Nothing Acknowledged Is Lost',
  sentence: 'An entry reported to a client as done is in the log of every leader of a later term.',
  watch: () => new NothingAcknowledgedIsLostWatch(),
};

class NothingAcknowledgedIsLostWatch implements Watch {
  readonly sometimes = { 'a leader was elected after an acknowledgement': 0 };
  /** Terms of applied entries, by index. */
  readonly #terms: number[] = [];
  #newestTerm = 0;
  /** The highest index acknowledged to a client, and the cluster's highest term at that moment. */
  #lastAcknowledged = { index: 0, since: 0 };

  applied(_server: ServerId, { entry }: Applied): undefined {
    this.#terms[entry.index] ??= entry.term;
  }

  executed(_server: ServerId, index: number, term: number): undefined {
    this.#terms[index] ??= term;
  }

  client(event: ObservedClientEvent): undefined {
    if (event.type !== 'settled' || event.outcome !== 'done') return;
    const { index = 0 } = event;
    if (index > this.#lastAcknowledged.index)
      this.#lastAcknowledged = { index, since: this.#newestTerm };
  }

  step(server: ServerId, { before, after }: ServerStep): string | undefined {
    const { currentTerm, log } = after.context;
    this.#newestTerm = Math.max(this.#newestTerm, currentTerm);
    if (roleOf(after) !== 'leader' || roleOf(before!) === 'leader') return undefined;
    const { index, since } = this.#lastAcknowledged;
    // A leader of an older term may be elected after the acknowledgement, and may lack the entry.
    if (index === 0 || currentTerm <= since) return undefined;
    this.sometimes['a leader was elected after an acknowledgement']++;
    // By Log Matching, a log that has the last acknowledged entry also has all earlier ones.
    if (index < log.base.index || log.termAt(index) === this.#terms[index]) return undefined;
    return `${server} leads term ${currentTerm} without acknowledged entry ${index}`;
  }
}
