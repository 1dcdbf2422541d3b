/**
 * A server's applied state in a golden script: a list of commands, fed by the production applier.
 */
import { Applier } from '../../../actors/applying/applier.js';
import type { Settle } from '../../../actors/outcome.js';
import { PendingProposals } from '../../../actors/pending/pendingProposals.js';
import type { SnapshotContent } from '../../../actors/snapshots/snapshotFormat.js';
import type { Log } from '../../../machines/log.js';
import { ManualClock } from '../manualClock.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class GoldenState {
  /** The applied commands, in order. */
  commands: readonly string[] = [];
  /** Proposals never time out here; the script controls the client's timeouts. */
  readonly #pending = new PendingProposals(new ManualClock(), Number.POSITIVE_INFINITY);
  readonly #applier = new Applier({
    stateMachine: {
      apply: (bytes) => {
        // The entries of a script's initial log are empty, and are not traced.
        if (bytes.length > 0) this.commands = [...this.commands, decoder.decode(bytes)];
        return this.commands.length;
      },
      snapshot: () => this.commands.map((command) => encoder.encode(command)),
      restore: () => {},
    },
    encodeValue: (value) => encoder.encode(String(value)),
    applied: (entry, outcome) => this.#pending.applied(entry, outcome),
    monotonicMs: () => 0,
  });

  /** Registers `settle` for the outcome of the entry at this index and term. */
  awaitOutcome(index: number, term: number, settle: Settle): void {
    this.#pending.add(index, term, settle);
  }

  apply(log: Log, commitIndex: number): void {
    this.#applier.apply(log, commitIndex);
  }

  /** Returns the state as a snapshot. */
  freeze(): SnapshotContent {
    return this.#applier.freeze();
  }

  /** Replaces the state with that of a snapshot. */
  restore(content: SnapshotContent): void {
    this.#applier.become(content);
    this.#pending.covered(content.base.index);
    this.commands = [...content.state].map((bytes) => decoder.decode(bytes));
  }
}
