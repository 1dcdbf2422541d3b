/**
 * Runs a state machine's leader-only hooks: `elected`, `lead` and the cleanup that `lead` returns.
 */
import { type Proposal, proposal } from '../../machines/entry.js';
import type { Settle } from '../outcome.js';
import type { Clock } from '../time/clock.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { LeaveOffice } from './office.js';

export interface LeaderOfficeOptions {
  readonly stateMachine: BytesStateMachine;
  readonly clock: Clock;
  /** Returns the cluster's lowest feature level. See `Office.level`. */
  readonly level: () => number;
  /** Returns whether the proposal was appended. */
  readonly propose: (what: Proposal, settle: Settle) => boolean;
}

export class LeaderOffice {
  readonly #options: LeaderOfficeOptions;
  #leave: LeaveOffice | undefined;
  #isHeld = false;

  constructor(options: LeaderOfficeOptions) {
    this.#options = options;
  }

  /** Proposes the state machine's `elected` command directly after the new leader's no-op. */
  win(): void {
    const { stateMachine, level, propose } = this.#options;
    const command = stateMachine.elected?.(level());
    if (command !== undefined) propose(proposal('command', command), () => {});
  }

  /**
   * Calls `lead`, once per term. The leader must have applied an entry of its own term, and with it
   * all earlier committed entries.
   */
  take(term: number): void {
    const { stateMachine, clock, level } = this.#options;
    if (this.#isHeld || stateMachine.lead === undefined) return;
    this.#isHeld = true;
    this.#leave = stateMachine.lead({
      term,
      clock,
      level,
      propose: (command, ended = () => {}) => this.#propose(command, ended),
    });
  }

  /** Runs the cleanup when the server loses leadership or stops. Idempotent. */
  leave(): void {
    this.#isHeld = false;
    const leave = this.#leave;
    this.#leave = undefined;
    leave?.();
  }

  #propose(command: Uint8Array, ended: (isApplied: boolean) => void): void {
    const { clock, propose, stateMachine } = this.#options;
    const kind = stateMachine.isNewer?.(command) === true ? 'newerCommand' : 'command';
    const isAppended =
      this.#isHeld &&
      propose(proposal(kind, command), ({ type }) => ended(type === 'done' || type === 'threw'));
    if (!isAppended) clock.defer(() => ended(false));
  }
}
