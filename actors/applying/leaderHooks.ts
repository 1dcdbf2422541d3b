/** Runs the state machine's leader-only hooks, `elected` and `lead`, and cleans up after `lead`. */
import { type ProposedEntry, proposal } from '../../machines/state/entry.js';
import type { SettleCallback } from '../outcome.js';
import type { Clock } from '../time/clock.js';
import type { BytesStateMachine } from './bytesStateMachine.js';
import type { LeaderCleanup, LeaderContext } from './leaderContext.js';

export interface LeaderHooksOptions {
  readonly stateMachine: BytesStateMachine;
  readonly clock: Clock;
  readonly lowestFeatureLevel: () => number;
  readonly pollVersions: NonNullable<LeaderContext<unknown>['pollVersions']>;
  readonly restoreTag?: () => string | undefined;
  /** Proposes an entry, and returns whether it was appended to the log. */
  readonly propose: (entry: ProposedEntry, settle: SettleCallback) => boolean;
}

export class LeaderHooks {
  readonly #options: LeaderHooksOptions;
  #cleanup: LeaderCleanup | undefined;
  #isLeading = false;
  /** The latest term in which a leader told this server to campaign. */
  transferTerm = 0;

  constructor(options: LeaderHooksOptions) {
    this.#options = options;
  }

  /** Proposes the command that the `elected` hook returns, right after the new leader's no-op. */
  onElected(): void {
    const { stateMachine, lowestFeatureLevel, propose } = this.#options;
    const command = stateMachine.elected?.(lowestFeatureLevel());
    if (command !== undefined) propose(proposal('command', command), () => {});
  }

  /** Calls the `lead` hook once per term. The leader must have applied an entry of its term. */
  startLeading(term: number): void {
    const { stateMachine, clock, lowestFeatureLevel, pollVersions } = this.#options;
    if (this.#isLeading || stateMachine.lead === undefined) return;
    this.#isLeading = true;
    this.#cleanup = stateMachine.lead({
      term,
      isTransferred: term === this.transferTerm,
      restoreTag: this.#options.restoreTag?.(),
      clock,
      level: lowestFeatureLevel,
      pollVersions,
      propose: (command, onSettled = () => {}) => this.#propose(command, onSettled),
    });
    // The hook may have stopped the server.
    if (!this.#isLeading) this.stopLeading();
  }

  stopLeading(): void {
    this.#isLeading = false;
    const cleanup = this.#cleanup;
    this.#cleanup = undefined;
    cleanup?.();
  }

  #propose(command: Uint8Array, onSettled: (isApplied: boolean) => void): void {
    const { clock, propose } = this.#options;
    const isAppended =
      this.#isLeading &&
      propose(proposal('command', command), ({ type }) =>
        onSettled(type === 'done' || type === 'threw'),
      );
    if (!isAppended) clock.defer(() => onSettled(false));
  }
}
