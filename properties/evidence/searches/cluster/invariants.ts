/** The invariants that hold in every simulated cluster of machines, whatever runs on it. */

import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import { boundMembers } from '../../../../services/platform/sharding/shardable/delegateMembers.js';
import type { Instances } from '../../../../services/replicated/instances.js';
import { shardCount } from '../../../../services/replicated/model/state/shardMapping.js';
import type { GroupsLaw } from '../../../../sim/groups/groupsLaw.js';
import type { Law } from '../../../../sim/law.js';
import { ReplicaAudit } from '../../../../testSupport/actorProbes/replicaAudit.js';
import { leadChecked } from '../../../../testSupport/runs/formerLeaders.js';
import type { Violated } from '../../../../testSupport/runs/programChecks.js';
import { electionSafety } from '../../../laws/raft/electionSafety.js';
import { stateMachineSafety } from '../../../laws/raft/stateMachineSafety.js';
import { moveLaws, statusView } from '../../../laws/shards/moveLaws.js';
import { perGroupLaws } from '../../../laws/shards/perGroupLaws.js';

export class Invariants {
  /** These are checked within each group. */
  readonly laws: readonly Law[];
  readonly groupsLaws: readonly GroupsLaw[];
  readonly #audit: ReplicaAudit;
  readonly #fail: (violation: Violated) => void;

  constructor(seed: number, isMemoryShort: boolean, fail: (violation: Violated) => void) {
    this.#audit = new ReplicaAudit(seed, 16);
    this.#fail = fail;
    // Each server drops histories for its own memory, so that only the audit can compare them.
    this.laws = [electionSafety, ...(isMemoryShort ? [stateMachineSafety] : perGroupLaws)];
    this.groupsLaws = [...moveLaws(statusView(shardCount)), ...this.#audit.laws];
  }

  /** Call this and `watchLeader` before the host wraps the state machine. */
  audit(instances: Instances, group: string): void {
    const audited = this.#audit.wrap(boundMembers(instances), group);
    instances.lookAhead = (log) => audited.lookAhead(log);
  }

  watchLeader(instances: Instances, onLead: (context: LeaderContext<any>) => void): void {
    const lead = instances.lead.bind(instances);
    instances.lead = (context) => {
      onLead(context);
      return leadChecked(context, lead, this.#fail);
    };
  }
}
