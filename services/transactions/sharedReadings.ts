/**
 * Batches the validation phase of read-only transactions: all validations requested within one
 * event-loop tick become one query per group.
 */
import type { Clock } from '../../actors/time/clock.js';
import type { ShardReading } from '../shards/shardChanges.js';

interface Asked {
  readonly reading: ShardReading;
  readonly heard: (is: boolean | undefined) => void;
}

/** Validates each of the readings. Reports undefined if the group does not respond. */
type AskGroup = (
  group: string,
  readings: readonly ShardReading[],
  heard: (same: readonly boolean[] | undefined) => void,
) => void;

export class SharedReadings {
  readonly #ask: AskGroup;
  readonly #clock: Pick<Clock, 'defer'>;
  /** The queued validations, by group. */
  #waiting = new Map<string, Asked[]>();

  constructor(ask: AskGroup, clock: Pick<Clock, 'defer'>) {
    this.#ask = ask;
    this.#clock = clock;
  }

  /** Reports whether the shards are unchanged, or undefined if the group does not respond. */
  isSame(group: string, reading: ShardReading, heard: Asked['heard']): void {
    const waiting = this.#waiting.get(group);
    if (waiting !== undefined) return void waiting.push({ reading, heard });
    this.#waiting.set(group, [{ reading, heard }]);
    if (this.#waiting.size === 1) this.#clock.defer(() => this.#askAll());
  }

  #askAll(): void {
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const [group, all] of waiting) {
      const readings = all.map(({ reading }) => reading);
      this.#ask(group, readings, (same) => {
        for (const [place, { heard }] of all.entries()) {
          heard(same === undefined ? undefined : same[place] === true);
        }
      });
    }
  }
}
