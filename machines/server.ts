/**
 * The Raft protocol as one XState statechart (Figure 4 of the paper, plus pre-vote). "§" cites the
 * extended Raft paper, and "thesis" cites Ongaro's dissertation.
 *
 * The chart is pure: it has no timers, sockets, files or clock. Each step takes a `ServerEvent` and
 * yields the next snapshot and a list of effects, which `actors/serverActor.ts` performs.
 *
 * Parts:
 * - `follower.ts`, `preCandidate.ts`, `candidate.ts`, `leader.ts`: one transition table per role.
 * - `raft.ts` binds the names of guards and actions to the pure functions in `rules/`.
 * - `context.ts`, `messages.ts`, `effects.ts`: state and events, RPCs, and outputs.
 * - `log.ts`, `progress.ts`, `snapshotInstallation.ts`, `membershipChange.ts`: the data that the
 *   rules update.
 * - `stepper.ts` runs the chart, and bypasses XState for steps that stay in one state.
 *
 * The cases for a message are tried in order: messages that must not change the term, a newer term,
 * a stale term, then the rest.
 *
 * Invariants:
 * - Nothing is acknowledged before it is durable: every `send` names the write that it waits for.
 * - A server counts its own vote and its own entries only once they are durable.
 * - A leader commits by counting replicas only for entries of its own term (§5.4.2).
 * - The latest configuration in the log is in effect, committed or not (§6).
 *
 * Extensions from the thesis: pre-vote (§9.6), leader stickiness (§4.2.3), check quorum (§6.2),
 * ReadIndex and optional leases (§6.4), learners (§4.2.1) and leadership transfer (§3.10). In
 * addition, election timeouts grow with measured latency (`rules/timeouts.ts`), a blocking entry
 * starts a grace period (`rules/grace.ts`), a leader advances log time (`rules/ticks.ts`), and a
 * server with a full or stalled disk avoids leadership.
 *
 * Limits: servers must not be Byzantine, and disks must keep synced data. `rules/lostState.ts`
 * detects some violations of the latter. Only leases depend on clock rates for safety.
 */
import type { AnyStateMachine, SnapshotFrom } from 'xstate';
import { candidate } from './candidate.js';
import { follower } from './follower.js';
import { leader } from './leader.js';
import { preCandidate } from './preCandidate.js';
import { raft } from './raft.js';
import { initialContext } from './state/context.js';

const roles = { follower, preCandidate, candidate, leader };

export type Role = keyof typeof roles;

/** The transitions for local storage and latency events, which apply in every role (§7). */
const localTransitions = {
  persisted: { actions: 'noteSaved' },
  snapshotTaken: { actions: 'compactLog' },
  chunkStored: { guard: 'isStoringChunk', actions: 'acknowledgeChunk' },
  snapshotStored: { actions: 'installSnapshot' },
  snapshotFailed: { actions: 'abandonInstallation' },
  diskChanged: { actions: 'noteDisk' },
  paceMeasured: { actions: 'notePace' },
} as const;

/** The server statechart. It takes `ServerEvent`s, and passes effects to the action `perform`. */
export const server = raft.createMachine({
  id: 'raft',
  initial: 'follower',
  context: initialContext,
  states: roles,
  on: localTransitions,
});

export type ServerSnapshot = SnapshotFrom<typeof server>;

/** Returns the server's current role. */
export function roleOf(snapshot: ServerSnapshot): Role {
  const { value } = snapshot;
  return (typeof value === 'string' ? value : Object.keys(value)[0]) as Role;
}

/** Returns one role as a chart for diagrams and tests, with the other roles as final states. */
export function roleMachine(role: Role): AnyStateMachine {
  const finalStates = Object.fromEntries(
    Object.keys(roles).map((name) => [name, { type: 'final' }]),
  );
  return raft.createMachine({
    id: 'raft',
    initial: role,
    context: initialContext,
    on: localTransitions,
    states: { ...finalStates, [role]: roles[role] } as unknown as typeof roles,
  });
}
