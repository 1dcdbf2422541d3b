/**
 * Gives a group its id, and lets its leader watch the identities of the other groups
 * (`../../sharding/shards/identity/groupIdentity.ts`).
 */

import type { LeaderCleanup, LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { supports } from '../../../../actors/capabilities.js';
import { type ProposedEntry, proposal } from '../../../../machines/state/entry.js';
import type { Reply } from '../../redis/protocol/reply.js';
import {
  PeerMonitor,
  type PeerMonitorOptions,
} from '../../sharding/shards/identity/peerMonitor.js';
import { planErrors } from '../../sharding/shards/planErrors.js';
import { needsLevel4 } from '../../sharding/shards/planning/nextConfiguration.js';
import type { ShardCodec } from '../../sharding/shards/shardCodec.js';
import type { GroupHooks } from './groupStateMachine.js';

export interface IdentityHooksOptions extends Omit<PeerMonitorOptions, 'noun'> {
  readonly codec: ShardCodec<Uint8Array, Reply>;
  /** Proposes a log entry. Returns false, without calling `onSettled`, if it was not appended. */
  readonly propose: (entry: ProposedEntry, onSettled: () => void) => boolean;
}

export class IdentityHooks implements GroupHooks {
  readonly #options: IdentityHooksOptions;
  #leaderContext: LeaderContext<Uint8Array> | undefined;
  #isIdentifying = false;

  constructor(options: IdentityHooksOptions) {
    this.#options = options;
  }

  /** Gives the group an id, if this server leads and all servers have feature level 4. */
  identify(id: string): void {
    if (this.#isIdentifying || !supports(this.#leaderContext?.level?.(), 'groupIdentity')) return;
    const entry = proposal('level4Command', this.#options.codec.order({ order: 'identify', id }));
    this.#isIdentifying = this.#options.propose(entry, () => {
      this.#isIdentifying = false;
    });
  }

  /** Rejects a plan change that older servers would reject, until the group has an id. */
  rejectCommand(command: Uint8Array): Reply | undefined {
    const { status, clock, codec, randomId, group } = this.#options;
    const control = status().identity === undefined ? codec.readOrder(command) : undefined;
    if (control?.order !== 'plan' || !needsLevel4(control.event)) return undefined;
    // Try to give the group an id, which works only if all its servers are upgraded. The client's
    // retry then succeeds.
    clock.defer(() => this.identify(randomId()));
    return codec.answer({ verdict: 'notPlanned', reason: planErrors.needsUpgrade(group) });
  }

  lead(leaderContext: LeaderContext<Uint8Array>): LeaderCleanup {
    this.#leaderContext = leaderContext;
    const monitor = new PeerMonitor({ ...this.#options, noun: 'slots' });
    return () => {
      this.#leaderContext = undefined;
      monitor.stop();
    };
  }
}
