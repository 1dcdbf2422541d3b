/**
 * Divergence detection. The leader periodically proposes its state digest at a log index, and a
 * server that had a different digest at that index stops.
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
  /** The last digest proposed. An unchanged state is not compared again. */
  #said: string | undefined;

  constructor(office: Office<Duty>, digests: RecentDigests, everyMs: number) {
    this.#office = office;
    this.#digests = digests;
    this.#everyMs = everyMs;
    this.noted();
  }

  /** Schedules a comparison, unless one is pending. Called after each command. */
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

/** Throws {@link CannotApply} if this server's digest at `index` differs from the leader's. */
export function compare(
  digests: RecentDigests,
  { index, digest: said }: Duty & { readonly duty: 'check' },
  term: number,
): void {
  const own = digests.get(index);
  if (own === undefined || digestText(own) === said) return;
  throw new CannotApply(
    'RAFT_DIVERGED',
    `after entry ${index} the state digest is ${digestText(own)} here, but ${said} on the ` +
      `leader of term ${term}: the machines are nondeterministic or differ between servers. ` +
      'Fix them and restart all servers with the same code; each replays its log. Do not ' +
      'delete any data folder',
  );
}
