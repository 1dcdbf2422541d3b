/** The network faults that are currently active. The network consults them for every message. */

/** A message being sent. Faults record their effects on it in the mutable fields. */
export interface Passage {
  readonly from: number;
  readonly to: number;
  /** The link, and the message's sequence number on it. Both key the random draws. */
  readonly link: number;
  readonly number: number;
  /** The message type, such as `AppendEntriesRequest`. */
  readonly type: string;
  readonly bytes: Uint8Array;
  isLost: boolean;
  /** Added latency, in ms. */
  extraMs: number;
  readonly copies: Copy[];
  /** Callbacks of the faults that delayed the message, called on delivery. */
  readonly tellOnArrival: (() => void)[];
}

/** A duplicate delivery of a message. */
export interface Copy {
  /** Delay after the first delivery, in ms. */
  readonly laterMs: number;
  /** Called when the duplicate is delivered. */
  readonly arrived: () => void;
}

/**
 * A message being sent on a connection. Faults can delay it or break the connection, but not drop
 * it.
 */
export interface Strain {
  readonly from: number;
  readonly to: number;
  /** The random draw for this message. */
  readonly drawn: number;
  isBroken: boolean;
  extraMs: number;
}

/** One active network fault. */
export interface Condition {
  /** Whether the link drops all messages. */
  readonly cuts?: (from: number, to: number) => boolean;
  /** Whether the link is unreliable, although some messages may pass. */
  readonly impairs?: (from: number, to: number) => boolean;
  /** Returns true to hold back an arriving message. The fault calls `resume` when it heals. */
  readonly holds?: (from: number, to: number, goOn: () => void) => boolean;
  /** Applies the fault to a message. Returns true if it dropped or delayed the message. */
  readonly touches?: (passage: Passage) => boolean;
  /** Applies the fault to a message on a connection. Returns true if it had an effect. */
  readonly strains?: (strain: Strain) => boolean;
  /** Called when the fault has an effect. */
  readonly mattered: () => void;
}

export class Weather {
  #conditions: readonly Condition[] = [];

  /** Activates a fault. Returns a function that removes it. */
  add(condition: Condition): () => void {
    this.#conditions = [...this.#conditions, condition];
    return () => {
      this.#conditions = this.#conditions.filter((other) => other !== condition);
    };
  }

  /** Whether no fault is active. */
  get isFair(): boolean {
    return this.#conditions.length === 0;
  }

  /** Whether the link from one server to another is reliable. */
  reaches(from: number, to: number): boolean {
    return !this.#conditions.some(
      (condition) => condition.cuts?.(from, to) || condition.impairs?.(from, to),
    );
  }

  /** Whether a fault cuts the link. If so, that fault counts as having had an effect. */
  stops(from: number, to: number): boolean {
    for (const { cuts, mattered } of this.#conditions) {
      if (cuts?.(from, to) !== true) continue;
      mattered();
      return true;
    }
    return false;
  }

  /** Whether a fault holds back a message that arrives on this link. It calls `resume` later. */
  holds(from: number, to: number, goOn: () => void): boolean {
    for (const { holds, mattered } of this.#conditions) {
      if (holds?.(from, to, goOn) !== true) continue;
      mattered();
      return true;
    }
    return false;
  }

  /** Applies the active faults to a message, until one of them drops it. */
  touch(passage: Passage): void {
    for (const { touches, mattered } of this.#conditions) {
      if (passage.isLost) return;
      if (touches?.(passage) !== true) continue;
      if (passage.isLost) mattered();
      else passage.tellOnArrival.push(mattered);
    }
  }

  strain(strain: Strain): void {
    for (const { strains, mattered } of this.#conditions) if (strains?.(strain)) mattered();
  }
}
