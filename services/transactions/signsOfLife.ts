/**
 * A liveness probe for participants. Locks are held until the last participant decides, and a group
 * without a quorum cannot decide. So the coordinator checks that the other participants respond
 * before it takes the first lock. An unavailable group then blocks only the transactions that were
 * in flight when it failed.
 */
import type { Clock } from '../../actors/time/clock.js';
import type { AskGroup } from './transactionDriver.js';

/** A group that has responded within this time, in ms, is not probed. */
const freshMs = 200;

/** A group that does not respond within this time, in ms, is assumed to have no quorum. */
const answerMs = 1_000;

export class SignsOfLife<C, R> {
  /** Sends a command to a group, and records a response as a sign of liveness. */
  readonly ask: AskGroup<C, R>;
  readonly #clock: Clock;
  readonly #heardMs = new Map<string, number>();

  constructor(ask: AskGroup<C, R>, clock: Clock) {
    this.#clock = clock;
    this.ask = (group, order, heard) =>
      ask(group, order, (answer) => {
        const isAnswered = answer.verdict !== 'unknown' && answer.verdict !== 'notDone';
        if (isAnswered) this.#heardMs.set(group, clock.monotonicMs());
        heard(answer);
      });
  }

  /** Calls `done` when all groups have responded, or with the name of an unresponsive one. */
  from(groups: readonly string[], done: (silent?: string) => void): void {
    const nowMs = this.#clock.monotonicMs();
    const waiting = new Set(
      groups.filter((group) => nowMs - (this.#heardMs.get(group) ?? -freshMs) >= freshMs),
    );
    if (waiting.size === 0) return done();
    let isOver = false;
    const end = (silent?: string) => {
      if (isOver) return;
      isOver = true;
      cancel();
      done(silent);
    };
    const cancel = this.#clock.schedule(answerMs, () => end([...waiting][0]));
    for (const group of Array.from(waiting)) {
      // A no-op entry, which only a quorum can commit.
      this.ask(group, { order: 'run', commands: [] }, ({ verdict }) => {
        if (verdict !== 'decided') return end(group);
        waiting.delete(group);
        if (waiting.size === 0) end();
      });
    }
  }
}
