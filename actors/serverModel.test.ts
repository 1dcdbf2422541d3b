/**
 * Model-based testing. `@xstate/test` finds the paths through a small model of an election. Each
 * path drives a real server actor, whose peers the test plays, and compares the roles at each step.
 * `serverTests/serverAgainstModels.all.test.ts` does the same with votes, terms and logs.
 */
import { createTestModel } from '@xstate/test';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { server } from '../machines/server.js';
import { appendEntries, preVote, vote } from '../testSupport/charts/script.js';
import { ActorHarness } from '../testSupport/harnesses/actorHarness.js';

/** The roles of one server out of three, for which one peer's vote makes a majority. */
const election = createMachine({
  initial: 'follower',
  states: {
    follower: { on: { timeout: 'preCandidate' } },
    preCandidate: { on: { preVoteGranted: 'candidate', newerLeader: 'follower' } },
    candidate: {
      on: {
        voteGranted: 'leader',
        voteRefused: 'candidate',
        timeout: 'preCandidate',
        newerLeader: 'follower',
      },
    },
    leader: { on: { timeout: 'follower', newerLeader: 'follower' } },
  },
});
const paths = createTestModel(election).getShortestPaths();

function testPath(path: (typeof paths)[number], machine = server) {
  const real = new ActorHarness({ machine }).asFollower();
  const term = () => real.status.term;
  path.testSync({
    events: {
      preVoteGranted: () =>
        void real.receives(preVote({ term: term(), forTerm: term() + 1, granted: true })),
      voteGranted: () => void real.receives(vote({ term: term(), granted: true })),
      voteRefused: () => void real.receives(vote({ term: term(), granted: false })),
      newerLeader: () => void real.receives(appendEntries({ term: term() + 1 })),
      timeout() {
        // The peers stay silent until the server gives up its role.
        const { role } = real.status;
        for (let ms = 0; ms < 2_000 && real.status.role === role; ms += 10) real.clock.advance(10);
      },
    },
    states: { '*': ({ value }) => expect(real.status.role).toBe(value) },
  });
}

describe('a real server', () => {
  for (const path of paths) it(path.description, () => testPath(path));

  it('departs from the model if it counts a refusal as a vote', () => {
    const broken = server.provide({ guards: { isGranted: () => true } }) as typeof server;
    expect(() => {
      for (const path of paths) testPath(path, broken);
    }).toThrow("expected 'leader' to be 'candidate'");
  });
});
