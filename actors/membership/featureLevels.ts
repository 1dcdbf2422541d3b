/**
 * The feature levels of one server: the one that it announces, and the one that its group may use.
 *
 * An operator holds a level to keep a downgrade possible. The server then announces that level, so
 * every capability check treats it like a server of the older release. A hold has no effect once
 * the log uses a higher level, so it cannot undo a finalized upgrade.
 */
import { minOf } from '../../machines/basics/arrays.js';
import type { ServerId } from '../../machines/state/entry.js';
import { floorLevel, ownFeatureLevel } from '../capabilities.js';
import type { Status } from '../observing/status.js';
import type { Transport } from '../transport/transport.js';

export interface FeatureLevelsOptions {
  readonly holdLevel: number | undefined;
  readonly transport: Pick<Transport, 'featureLevels'>;
  /** Returns the other members, or undefined before the log is recovered. */
  readonly peerIds: () => readonly ServerId[] | undefined;
  readonly loggedLevel: (commonLevel: number) => number | undefined;
  /** Makes a new handshake with every peer. */
  readonly announce: () => void;
}

export class FeatureLevels {
  readonly #options: FeatureLevelsOptions;
  #holdLevel: number;

  /** Throws a RangeError for a level that cannot be held. */
  constructor(options: FeatureLevelsOptions) {
    const { holdLevel = ownFeatureLevel } = options;
    if (!Number.isInteger(holdLevel) || holdLevel < floorLevel)
      throw new RangeError(`holdLevel: ${holdLevel} is not an integer of at least ${floorLevel}`);
    this.#options = options;
    this.#holdLevel = holdLevel;
  }

  get announced(): number {
    if (this.#holdLevel >= ownFeatureLevel) return ownFeatureLevel;
    return Math.max(this.#holdLevel, this.#options.loggedLevel(0) ?? 0);
  }

  /** The lowest level that a member has announced. One that has not connected is at the floor. */
  get lowest(): number {
    return this.lowestAssuming(floorLevel);
  }

  /** Returns the lowest level, with `unknownLevel` for each member that has not connected. */
  lowestAssuming(unknownLevel: number): number {
    const { featureLevels } = this.#options.transport;
    if (featureLevels === undefined) return this.announced;
    const peerLevels = this.#options.peerIds()?.map((id) => featureLevels.get(id) ?? unknownLevel);
    return minOf([this.announced, ...(peerLevels ?? [floorLevel])]);
  }

  /** Ends the hold, and tells the peers. Call it again if a peer may have missed that. */
  finalize(): void {
    this.#holdLevel = ownFeatureLevel;
    this.#options.announce();
  }

  status(): NonNullable<Status['featureLevel']> {
    const { announced, lowest } = this;
    const logged = this.#options.loggedLevel(lowest);
    return {
      active: Math.max(lowest, logged ?? 0),
      supported: ownFeatureLevel,
      ...(announced < ownFeatureLevel && { held: announced }),
      ...(logged !== undefined && { logged }),
    };
  }
}
