/**
 * Compares the states of running servers: while one leads, it says every few seconds what its state
 * digest was after a command, and whoever had another one after that command stops.
 */

import type { Office } from '../../actors/applying/office.js';
import { CannotApply } from '../../actors/applying/stateMachine.js';
import type { Cancel } from '../../actors/time/clock.js';
import type { Duty } from './activities/systemCommand.js';
import { digestText } from './instance.js';
import type { RecentDigests } from './recentDigests.js';

export class StateChecks {
  readonly #office: Office<Duty>;
  readonly #digests: RecentDigests;
  readonly #everyMs: number;
  #cancel: Cancel | undefined;
  /** The same state again is nothing to compare. */
  #said: string | undefined;

  constructor(office: Office<Duty>, digests: RecentDigests, everyMs: number) {
    this.#office = office;
    this.#digests = digests;
    this.#everyMs = everyMs;
    this.noted();
  }

  /** A command was applied: in a while there is something to compare, if the state has changed. */
  noted(): void {
    this.#cancel ??= this.#office.clock.schedule(this.#everyMs, () => {
      this.#cancel = undefined;
      const { last: index } = this.#digests;
      const found = this.#digests.get(index);
      const digest = found && digestText(found);
      if (digest === undefined || digest === this.#said) return;
      this.#said = digest;
      this.#office.propose({ duty: 'check', index, digest });
    });
  }

  leave(): void {
    this.#cancel?.();
  }
}

/** Throws a {@link CannotApply} if this server had another digest than the leader that says so. */
export function compare(
  digests: RecentDigests,
  { index, digest: said }: Duty & { readonly duty: 'check' },
  term: number,
): void {
  const own = digests.get(index);
  if (own === undefined || digestText(own) === said) return;
  throw new CannotApply(
    'RAFT_DIVERGED',
    `after entry ${index} the state digest is ${digestText(own)} here, and ${said} where the ` +
      `leader of term ${term} is: the machines are not deterministic, or not the same. Mend ` +
      'them, and start all servers with the same: each applies its log again. Remove no folder',
  );
}
