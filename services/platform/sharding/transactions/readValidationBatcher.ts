/** Batches the validations of read-only transactions: one query per group and event-loop tick. */
import type { Clock } from '../../../../actors/time/clock.js';
import type { ShardReading } from './shardChanges.js';

interface PendingValidation {
  readonly reading: ShardReading;
  readonly onValidated: (isUnchanged: boolean | undefined, index?: number) => void;
}

/**
 * Asks a group to validate several read sets. The callback receives undefined if the group does not
 * respond. Otherwise it may also receive the log index at which the group validated them.
 */
type SendValidations = (
  group: string,
  readings: readonly ShardReading[],
  onValidated: (unchanged: readonly boolean[] | undefined, index?: number) => void,
) => void;

export class ReadValidationBatcher {
  readonly #send: SendValidations;
  readonly #clock: Pick<Clock, 'defer'>;
  #pendingByGroup = new Map<string, PendingValidation[]>();

  constructor(send: SendValidations, clock: Pick<Clock, 'defer'>) {
    this.#send = send;
    this.#clock = clock;
  }

  /** Reports whether the shards are unchanged, or undefined if the group does not respond. */
  validate(group: string, reading: ShardReading, done: PendingValidation['onValidated']): void {
    const pending = this.#pendingByGroup.get(group);
    if (pending !== undefined) return void pending.push({ reading, onValidated: done });
    this.#pendingByGroup.set(group, [{ reading, onValidated: done }]);
    if (this.#pendingByGroup.size === 1) this.#clock.defer(() => this.#flush());
  }

  #flush(): void {
    const pending = this.#pendingByGroup;
    this.#pendingByGroup = new Map();
    for (const [group, validations] of pending) {
      const readings = validations.map(({ reading }) => reading);
      this.#send(group, readings, (unchanged, index) => {
        for (const [position, { onValidated }] of validations.entries()) {
          onValidated(unchanged === undefined ? undefined : unchanged[position] === true, index);
        }
      });
    }
  }
}
