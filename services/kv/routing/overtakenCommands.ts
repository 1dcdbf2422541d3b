/**
 * Detects whether a redirected command was overtaken: a later command of its connection on one of
 * its slots may have run. A retry would then apply the two in the wrong order.
 *
 * Outcomes can arrive in any order. The slots of a command are computed only if an earlier command
 * has not ended, so commands that end in order cost nothing.
 */
import { coversAllKeys, slotsOf } from '../store/slots.js';

export interface NumberedCommand {
  readonly command: Uint8Array;
  readonly connection: object;
  /** The position in the order of submission, counted from 1 and without gaps. */
  readonly number: number;
}

type Slot = number | 'all';

export class OvertakenCommands {
  #endedCount = 0;
  #highestEnded = 0;
  /** For each connection and slot, the highest number that ran while a lower one had not ended. */
  #overtakers: WeakMap<object, Map<Slot, number>> | undefined;

  /** Must be called once for each command. A redirected command ends after its call of `has`. */
  end({ command, connection, number }: NumberedCommand, mayHaveRun: boolean): void {
    this.#highestEnded = Math.max(this.#highestEnded, number);
    if (++this.#endedCount === this.#highestEnded) this.#overtakers = undefined;
    else if (mayHaveRun) {
      this.#overtakers ??= new WeakMap();
      const numbers = this.#overtakers.get(connection) ?? new Map<Slot, number>();
      this.#overtakers.set(connection, numbers);
      for (const slot of accessedSlotsOf(command))
        numbers.set(slot, Math.max(number, numbers.get(slot) ?? 0));
    }
  }

  /** Whether a command was overtaken. The result is final once no command is in flight. */
  has({ command, connection, number }: NumberedCommand): boolean {
    const numbers = this.#overtakers?.get(connection);
    if (numbers === undefined) return false;
    const slots = accessedSlotsOf(command);
    const conflicts: Slot[] = slots[0] === 'all' ? [...numbers.keys()] : [...slots, 'all'];
    return conflicts.some((slot) => (numbers.get(slot) ?? 0) > number);
  }
}

function accessedSlotsOf(command: Uint8Array): readonly Slot[] {
  const slots = coversAllKeys(command) ? 'all' : slotsOf(command);
  return slots === 'all' ? ['all'] : slots;
}
