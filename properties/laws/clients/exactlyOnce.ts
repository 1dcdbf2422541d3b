/**
 * Exactly once: a session command is applied at most once, however often it is sent or appears in
 * the log (§8, thesis §6.3). The check observes the calls to the state machine, not what servers
 * report. A cached result must come from the one entry that was applied.
 */
import type { Applied } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const exactlyOnce: Law = {
  name: 'Exactly Once',
  sentence: 'A session command is applied at most once, and its duplicates get the same result.',
  watch: () => new ExactlyOnceWatch(),
};

class ExactlyOnceWatch implements Watch {
  readonly sometimes = {
    'a command of a session was applied': 0,
    'a retried command got its stored result': 0,
    'a session had expired': 0,
  };
  /** The index of the last entry that each server's state machine executed. */
  readonly #lastExecuted = new Map<ServerId, number>();
  /** The index at which each command was applied, by session and sequence. */
  readonly #appliedAt = new Map<string, number>();

  executed(server: ServerId, index: number): undefined {
    this.#lastExecuted.set(server, index);
  }

  applied(server: ServerId, { entry, outcome }: Applied): string | undefined {
    const { kind, index, sessionId, sequence } = entry;
    if (kind !== 'command' || sessionId === 0) return undefined;
    const name = `command ${sequence} of session ${sessionId}`;
    if (this.#lastExecuted.get(server) === index) {
      this.sometimes['a command of a session was applied']++;
      const firstIndex = this.#appliedAt.get(name) ?? index;
      this.#appliedAt.set(name, firstIndex);
      return firstIndex === index
        ? undefined
        : `${server} applied ${name} at ${firstIndex} and ${index}`;
    }
    if (outcome.type === 'expired') this.sometimes['a session had expired']++;
    if (outcome.type !== 'answered') return undefined;
    this.sometimes['a retried command got its stored result']++;
    const firstIndex = this.#appliedAt.get(name);
    if (firstIndex === outcome.answer.index) return undefined;
    const cached = `the result of entry ${outcome.answer.index}`;
    return `${server} returned ${cached} for ${name}, which was applied at ${firstIndex}`;
  }
}
