/**
 * Tracks a server's role, leader and term. When leadership is gained or lost, the components that
 * run only on a leader are notified before any event is emitted.
 */

import { type Role, roleOf, type ServerSnapshot } from '../../machines/server.js';
import type { ServerEvent } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import { leadershipEventsOf, type RaftEvent } from './raftEvents.js';

export interface RoleTrackerOptions {
  readonly onLeadershipGained: () => void;
  readonly onLeadershipLost: () => void;
  readonly emit: (event: RaftEvent) => void;
  readonly onChange: () => void;
}

export class RoleTracker {
  readonly #options: RoleTrackerOptions;
  #role: Role = 'follower';
  #leaderId: ServerId | undefined;
  #term = 0;

  constructor(options: RoleTrackerOptions) {
    this.#options = options;
  }

  begin(term: number): void {
    this.#term = term;
  }

  onStep(event: ServerEvent, before: ServerSnapshot, after: ServerSnapshot): void {
    if (
      before.value !== after.value ||
      before.context.leaderId !== after.context.leaderId ||
      before.context.currentTerm !== after.context.currentTerm
    ) {
      this.#handleChange(event, before, after);
    }
  }

  #handleChange(event: ServerEvent, before: ServerSnapshot, after: ServerSnapshot): void {
    const { onLeadershipGained, onLeadershipLost, emit, onChange } = this.#options;
    const role = roleOf(after);
    const { leaderId, currentTerm } = after.context;
    const events = leadershipEventsOf(event, before, after);
    const isUnchanged =
      leaderId === this.#leaderId && currentTerm === this.#term && role === this.#role;
    const wasLeader = this.#role === 'leader';
    this.#role = role;
    this.#leaderId = leaderId;
    this.#term = currentTerm;
    if (wasLeader && role !== 'leader') onLeadershipLost();
    else if (!wasLeader && role === 'leader') onLeadershipGained();
    for (const raftEvent of events) emit(raftEvent);
    if (!isUnchanged) onChange();
  }
}
