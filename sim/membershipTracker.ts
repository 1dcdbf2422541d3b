/**
 * Tracks the cluster's possible quorums. They determine which faults the cluster can survive, and
 * when it must make progress.
 */
import { activeConfigurations } from '../actors/membership/peers.js';
import { type Configuration, noConfiguration } from '../machines/state/configuration.js';
import type { ServerContext } from '../machines/state/context.js';
import type { ServerId } from '../machines/state/entry.js';
import type { Halves } from '../machines/state/quorum.js';

interface TrackedServer {
  /** The server's most recent statechart context. It is kept while the server is down. */
  readonly lastContext: ServerContext | undefined;
}

export class MembershipTracker {
  /** The initial members. */
  readonly founders: readonly ServerId[];
  /** The latest configuration that any server has known to be committed. */
  #committedConfiguration: Configuration = noConfiguration;

  constructor(founders: readonly ServerId[]) {
    this.founders = founders;
  }

  /**
   * Records the latest committed configuration. Called after each step of a server. No
   * configuration is missed, because each one is committed in a step of some leader.
   */
  onStep({ configuration, commitIndex }: ServerContext): void {
    if (
      configuration.index > this.#committedConfiguration.index &&
      configuration.index <= commitIndex
    ) {
      this.#committedConfiguration = configuration;
    }
  }

  /**
   * Returns every set of voters from which a majority may be needed, now or later. The sets come
   * from the committed configuration, from later configurations in the logs of `servers`, and from
   * the target of a pending change.
   */
  voterSetsOf(servers: readonly TrackedServer[]): Halves {
    const committed = this.#committedConfiguration;
    const isLater = ({ index }: Configuration) => index > committed.index;
    const laterConfigurations = servers.flatMap(({ lastContext }) =>
      lastContext && isLater(lastContext.configuration)
        ? activeConfigurations(lastContext).filter(isLater)
        : [],
    );
    return [committed, ...laterConfigurations]
      .flatMap(({ voters, wanted }) => [...voters, wanted])
      .filter((voterSet) => voterSet.length > 0);
  }
}
