/** Tests that an entry which blocks every server causes no election. */
import { describe, expect, it } from 'vitest';
import { appendEntries, entry, requestPreVote } from '../../testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';

/** Returns a server whose commands take a short step, and then a step that calls `block`. */
function serverThatBlocks(block: (server: ActorHarness) => void): ActorHarness {
  function* steps() {
    yield;
    block(server);
  }
  const slicing = { prepare: (command?: Uint8Array) => command && steps(), read: () => undefined };
  const server: ActorHarness = new ActorHarness({ stateMachine: stateMachineOf({ slicing }) });
  return server;
}

describe('an entry that blocks', () => {
  it('is known to the followers as committed before it blocks the leader', () => {
    const known: number[] = [];
    const s1 = serverThatBlocks((server) =>
      known.push(server.sentOf('AppendEntriesRequest').at(-1)!.leaderCommit),
    ).asServing();
    const { index } = s1.proposes(7)!;
    s1.clock.settle();
    s1.isReplicated();
    expect(known).toEqual([index]);
  });

  it('makes the leader wait as long again for its followers, and no longer', () => {
    const s1 = serverThatBlocks(({ clock }) => clock.stall(2_000)).asServing();
    s1.proposes(7);
    s1.clock.settle();
    s1.isReplicated();
    const sentCount = s1.sentOf('AppendEntriesRequest').length;
    s1.clock.advance(1_900);
    expect(s1.status).toMatchObject({ role: 'leader', lastApplied: 3 });
    expect(s1.sentOf('AppendEntriesRequest').length - sentCount).toBeGreaterThan(30);
    s1.clock.advance(200);
    expect(s1.status.role).toBe('follower');
  });

  it('makes a follower wait as long again for the leader, and no longer', () => {
    const s1 = serverThatBlocks(({ clock }) => clock.stall(2_000)).asFollower();
    const entries = [entry(2, 2, Uint8Array.of(7))];
    s1.receives(appendEntries({ term: 2, prevIndex: 1, prevTerm: 1, entries, commit: 2 }));
    s1.receives(requestPreVote({ from: 'S2', term: 3 }));
    expect(s1.sentOf('PreVoteResponse')).toEqual([]);
    s1.clock.advance(1_900);
    expect(s1.status).toMatchObject({ role: 'follower', lastApplied: 2 });
    s1.clock.advance(500);
    expect(s1.status.role).toBe('preCandidate');
  });
});
