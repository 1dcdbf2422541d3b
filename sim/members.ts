/**
 * Tracks cluster membership from the servers' logs. The simulator needs the possible quorums to
 * decide which faults are survivable and when progress can be expected.
 */
import { configurationsInForce } from '../actors/membership/reach.js';
import { type Configuration, noConfiguration } from '../machines/configuration.js';
import type { ServerContext } from '../machines/context.js';
import type { ServerId } from '../machines/entry.js';
import type { Halves } from '../machines/quorum.js';

interface Member {
  /** The server's last context, even if it is down. */
  readonly known: ServerContext | undefined;
}

export class Members {
  /** The initial members. */
  readonly founders: readonly ServerId[];
  /** The latest configuration that any server has known to be committed. */
  #committed: Configuration = noConfiguration;

  constructor(founders: readonly ServerId[]) {
    this.founders = founders;
  }

  /** Called after each step. Leaders see every committed configuration, so none is missed. */
  stepped({ configuration, commitIndex }: ServerContext): void {
    if (configuration.index > this.#committed.index && configuration.index <= commitIndex) {
      this.#committed = configuration;
    }
  }

  /**
   * Returns every voter set whose majority may be needed from here on: those of the committed
   * configuration, of later ones in the logs of `servers`, and the target of a pending change.
   */
  halvesOf(servers: readonly Member[]): Halves {
    const all = new Map([[this.#committed.index, [this.#committed]]]);
    for (const { known } of servers) {
      if (known === undefined || known.configuration.index <= this.#committed.index) continue;
      for (const one of configurationsInForce(known)) {
        if (one.index <= this.#committed.index) continue;
        all.set(one.index, [...(all.get(one.index) ?? []), one]);
      }
    }
    const halves = [...all.values()].flat().flatMap(({ voters, wanted }) => [...voters, wanted]);
    return halves.filter((half) => half.length > 0);
  }
}
