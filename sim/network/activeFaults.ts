/** The network faults that are currently active. The network consults them for every message. */

/** A message being sent. Faults record their effects on it in the mutable fields. */
export interface OutgoingMessage {
  readonly from: number;
  readonly to: number;
  /** The id of the directed link. Together with `number`, it seeds this message's random draws. */
  readonly link: number;
  readonly number: number;
  /** The message type, such as `AppendEntriesRequest`. */
  readonly type: string;
  readonly bytes: Uint8Array;
  isLost: boolean;
  /** Added latency, in ms. */
  extraMs: number;
  readonly copies: Duplicate[];
  /** Callbacks to run on delivery. Each records that a fault has delayed the message. */
  readonly tellOnArrival: (() => void)[];
}

export interface Duplicate {
  /** How long after the original message the duplicate is delivered, in ms. */
  readonly laterMs: number;
  /** Called when the duplicate is delivered. */
  readonly arrived: () => void;
}

/** A message on a TCP-like connection. Faults can only delay it or break the connection. */
export interface ConnectionMessage {
  readonly from: number;
  readonly to: number;
  /** The random number that faults use to decide what happens to this message. */
  readonly drawn: number;
  isBroken: boolean;
  extraMs: number;
}

export interface NetworkFault {
  /** Whether the fault drops all messages on this link. */
  readonly cuts?: (from: number, to: number) => boolean;
  /** Whether the fault makes this link unreliable. Some messages may still pass. */
  readonly impairs?: (from: number, to: number) => boolean;
  /**
   * Returns true to hold back an arriving message. The fault calls `resume` when it heals. A Raft
   * message has a sequence `number` on its link.
   */
  readonly holds?: (from: number, to: number, resume: () => void, number?: number) => boolean;
  /** Applies the fault to a message. Returns true if it dropped or delayed the message. */
  readonly touches?: (message: OutgoingMessage) => boolean;
  /** Applies the fault to a connection's message. Returns true if it caused a delay or a break. */
  readonly strains?: (message: ConnectionMessage) => boolean;
  /** Called when the fault affects a message or a connection. */
  readonly mattered: () => void;
}

export class ActiveFaults {
  /** When a fault of any kind last ended among the hosts of this network, in virtual ms. */
  healedMs = 0;
  #faults: readonly NetworkFault[] = [];

  /** Activates a fault. Returns a function that removes it. */
  add(fault: NetworkFault): () => void {
    this.#faults = [...this.#faults, fault];
    return () => {
      this.#faults = this.#faults.filter((other) => other !== fault);
    };
  }

  /** Whether no network fault is active. */
  get isFair(): boolean {
    return this.#faults.length === 0;
  }

  /** Whether the link from one server to another is reliable. */
  reaches(from: number, to: number): boolean {
    return !this.#faults.some((fault) => fault.cuts?.(from, to) || fault.impairs?.(from, to));
  }

  /** Whether a fault cuts the link. If so, that fault counts as having had an effect. */
  stops(from: number, to: number): boolean {
    for (const { cuts, mattered } of this.#faults) {
      if (cuts?.(from, to) !== true) continue;
      mattered();
      return true;
    }
    return false;
  }

  /** Whether a fault holds back a message on this link. If so, it calls `resume` later. */
  holds(from: number, to: number, resume: () => void, number?: number): boolean {
    for (const { holds, mattered } of this.#faults) {
      if (holds?.(from, to, resume, number) !== true) continue;
      mattered();
      return true;
    }
    return false;
  }

  /** Applies the active faults to a message, until one of them drops it. */
  touch(message: OutgoingMessage): void {
    for (const { touches, mattered } of this.#faults) {
      if (message.isLost) return;
      if (touches?.(message) !== true) continue;
      if (message.isLost) mattered();
      else message.tellOnArrival.push(mattered);
    }
  }

  strain(message: ConnectionMessage): void {
    for (const { strains, mattered } of this.#faults) if (strains?.(message)) mattered();
  }
}
