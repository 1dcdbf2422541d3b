/**
 * Gives a group its id, and lets its leader watch the identities of the other groups
 * (`../../sharding/shards/identity/groupIdentity.ts`).
 */

import type { LeaderCleanup } from '../../../../actors/applying/leaderContext.js';
import { type ProposedEntry, proposal } from '../../../../machines/state/entry.js';
import type { Reply } from '../../redis/protocol/reply.js';
import {
  PeerMonitor,
  type PeerMonitorOptions,
} from '../../sharding/shards/identity/peerMonitor.js';
import { planErrors } from '../../sharding/shards/planErrors.js';
import { needsIdentity } from '../../sharding/shards/planning/nextConfiguration.js';
import type { ShardCodec } from '../../sharding/shards/shardCodec.js';
import type { GroupHooks } from './groupStateMachine.js';

export interface IdentityHooksOptions extends Omit<PeerMonitorOptions, 'noun'> {
  readonly codec: ShardCodec<Uint8Array, Reply>;
  /** Proposes a log entry. Returns false, without calling `onSettled`, if it was not appended. */
  readonly propose: (entry: ProposedEntry, onSettled: () => void) => boolean;
}

export class IdentityHooks implements GroupHooks {
  readonly #options: IdentityHooksOptions;
  #isLeading = false;
  #isIdentifying = false;

  constructor(options: IdentityHooksOptions) {
    this.#options = options;
  }

  /** Gives the group an id, if this server leads. */
  identify(id: string): void {
    if (this.#isIdentifying || !this.#isLeading) return;
    const entry = proposal('command', this.#options.codec.order({ order: 'identify', id }));
    this.#isIdentifying = this.#options.propose(entry, () => {
      this.#isIdentifying = false;
    });
  }

  /** Rejects some plan changes until the group has an id. Old logs depend on this result. */
  rejectCommand(command: Uint8Array): Reply | undefined {
    const { status, clock, codec, randomId, group } = this.#options;
    const control = status().identity === undefined ? codec.readOrder(command) : undefined;
    if (control?.order !== 'plan' || !needsIdentity(control.event)) return undefined;
    // Give the group an id, so that the client's retry succeeds.
    clock.defer(() => this.identify(randomId()));
    return codec.answer({ verdict: 'notPlanned', reason: planErrors.needsUpgrade(group) });
  }

  lead(): LeaderCleanup {
    this.#isLeading = true;
    const monitor = new PeerMonitor({ ...this.#options, noun: 'slots' });
    return () => {
      this.#isLeading = false;
      monitor.stop();
    };
  }
}
