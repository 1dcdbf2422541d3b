/**
 * Tracks a server's role, leader and term. On a change it first notifies the leader-only
 * components, and then emits the resulting events.
 */
import type { ServerEvent } from '../../machines/context.js';
import type { ServerId } from '../../machines/entry.js';
import { type Role, roleOf, type ServerSnapshot } from '../../machines/server.js';
import { eventsOf, type RaftEvent } from './raftEvents.js';

export interface RoleWatchOptions {
  readonly tookOffice: () => void;
  readonly leftOffice: () => void;
  readonly tell: (event: RaftEvent) => void;
  /** Called when the role, leader or term has changed. */
  readonly changed: () => void;
}

export class RoleWatch {
  readonly #options: RoleWatchOptions;
  #role: Role = 'follower';
  #leaderId: ServerId | undefined;
  #term = 0;

  constructor(options: RoleWatchOptions) {
    this.#options = options;
  }

  get role(): Role {
    return this.#role;
  }

  begin(term: number): void {
    this.#term = term;
  }

  stepped(event: ServerEvent, before: ServerSnapshot, after: ServerSnapshot): void {
    if (
      before.value !== after.value ||
      before.context.leaderId !== after.context.leaderId ||
      before.context.currentTerm !== after.context.currentTerm
    ) {
      this.#notice(event, before, after);
    }
  }

  #notice(event: ServerEvent, before: ServerSnapshot, after: ServerSnapshot): void {
    const { tookOffice, leftOffice, tell, changed } = this.#options;
    const role = roleOf(after);
    const { leaderId, currentTerm } = after.context;
    const happened = eventsOf(event, before, after);
    const isSame = leaderId === this.#leaderId && currentTerm === this.#term && role === this.#role;
    const led = this.#role === 'leader';
    this.#role = role;
    this.#leaderId = leaderId;
    this.#term = currentTerm;
    if (led && role !== 'leader') leftOffice();
    else if (!led && role === 'leader') tookOffice();
    for (const one of happened) tell(one);
    if (!isSame) changed();
  }
}
