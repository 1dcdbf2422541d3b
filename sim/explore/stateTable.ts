/**
 * The visited set: the fingerprint, parent and incoming action of each state. These take 16 bytes a
 * state and the open-addressing index 8 to 16 more, up to twice that just after growing.
 */

/** The parent of the initial state, and the result of adding a duplicate. */
export const noState = -1;

export class StateTable {
  /** Four words for each state: the two halves of its fingerprint, its parent and its action. */
  #states: Int32Array = new Int32Array(4 * 1_024);
  /** The hash index: a state id plus one, or 0 if free. At most half full. */
  #slots: Int32Array = new Int32Array(4 * 1_024);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Memory used, in bytes. */
  get bytes(): number {
    return this.#states.byteLength + this.#slots.byteLength;
  }

  /**
   * Adds a state and returns its id, starting at 0. Returns `noState` if it was already visited.
   */
  add(high: number, low: number, parent: number, action: number): number {
    const mask = this.#slots.length - 1;
    let slot = (high ^ (low >>> 7)) & mask;
    for (let entry = this.#slots[slot]!; entry !== 0; entry = this.#slots[slot]!) {
      const offset = 4 * (entry - 1);
      if (this.#states[offset] === high && this.#states[offset + 1] === low) return noState;
      slot = (slot + 1) & mask;
    }
    const stateId = this.#size++;
    if (4 * this.#size > this.#states.length) this.#states = doubled(this.#states);
    this.#states.set([high, low, parent, action], 4 * stateId);
    this.#slots[slot] = stateId + 1;
    if (2 * this.#size > this.#slots.length) this.#rehash();
    return stateId;
  }

  parentOf(stateId: number): number {
    return this.#states[4 * stateId + 2]!;
  }

  /** Returns the actions that lead from the initial state to this one. */
  pathTo(stateId: number): number[] {
    const actions: number[] = [];
    for (
      let ancestor = stateId;
      this.parentOf(ancestor) !== noState;
      ancestor = this.parentOf(ancestor)
    ) {
      actions.push(this.#states[4 * ancestor + 3]!);
    }
    return actions.toReversed();
  }

  #rehash(): void {
    const slots = new Int32Array(2 * this.#slots.length);
    const mask = slots.length - 1;
    for (let stateId = 0; stateId < this.#size; stateId++) {
      const [high, low] = [this.#states[4 * stateId]!, this.#states[4 * stateId + 1]!];
      let slot = (high ^ (low >>> 7)) & mask;
      while (slots[slot] !== 0) slot = (slot + 1) & mask;
      slots[slot] = stateId + 1;
    }
    this.#slots = slots;
  }
}

function doubled(array: Int32Array): Int32Array {
  const larger = new Int32Array(2 * array.length);
  larger.set(array);
  return larger;
}
