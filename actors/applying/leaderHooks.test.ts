import { describe, expect, it } from 'vitest';
import { appended } from '../../testSupport/charts/script.js';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import type { LeaderContext } from './leaderContext.js';
import { LeaderHooks } from './leaderHooks.js';
import { CannotApply } from './stateMachine.js';

/** Returns a server whose state machine records its `lead` and cleanup calls. */
function stage() {
  const contexts: LeaderContext<Uint8Array>[] = [];
  const endedTerms: number[] = [];
  const applied: number[] = [];
  const stateMachine = stateMachineOf({
    apply: (bytes) => applied.push(bytes[0]!),
    lead(context) {
      contexts.push(context);
      return () => endedTerms.push(context.term);
    },
  });
  return { s1: new ActorHarness({ stateMachine }), contexts, left: endedTerms, applied };
}

describe('the leader context', () => {
  it('starts once an entry of the leader’s term is applied', () => {
    const { s1, contexts } = stage();
    s1.asLeader();
    expect(contexts).toEqual([]);
    const { term } = s1.status;
    s1.receives(appended({ term, match: s1.log.lastIndex }));
    expect(contexts.map((context) => context.term)).toEqual([term]);
    s1.proposes(1);
    s1.clock.settle();
    s1.receives(appended({ term, match: s1.log.lastIndex }));
    expect(contexts).toHaveLength(1);
  });

  it('proposes commands, and reports when they are applied', () => {
    const { s1, contexts, applied } = stage();
    s1.asServing();
    const results: boolean[] = [];
    contexts[0]!.propose(Uint8Array.of(7), (isApplied) => results.push(isApplied));
    s1.clock.settle();
    expect([applied, results]).toEqual([[], []]);
    s1.receives(appended({ term: s1.status.term, match: s1.log.lastIndex }));
    expect([applied, results]).toEqual([[7], [true]]);
  });

  it('ends with leadership, and then reports proposals as not applied', () => {
    const { s1, contexts, left: endedTerms } = stage();
    s1.asServing();
    const { term } = s1.status;
    const results: boolean[] = [];
    contexts[0]!.propose(Uint8Array.of(7), (isApplied) => results.push(isApplied));
    s1.clock.settle();
    expect(endedTerms).toEqual([]);
    s1.clock.advance(6_000); // no follower responds
    expect(endedTerms).toEqual([term]);
    expect(results).toEqual([false]);
    const { lastIndex } = s1.log;
    contexts[0]!.propose(Uint8Array.of(8), (isApplied) => results.push(isApplied));
    expect(results).toEqual([false]);
    s1.clock.settle();
    expect(results).toEqual([false, false]);
    expect(s1.log.lastIndex).toBe(lastIndex);
  });

  it('ends once when the server stops', () => {
    const { s1, left: endedTerms } = stage();
    s1.asServing();
    s1.actor.stop(() => {});
    s1.actor.stop(() => {});
    s1.clock.settle();
    expect(endedTerms).toHaveLength(1);
  });

  it('starts again in the next term that the server wins', () => {
    const { s1, contexts, left: endedTerms } = stage();
    s1.asServing();
    const { term } = s1.status;
    s1.clock.advance(2_000); // no follower responds
    expect(s1.status.role).not.toBe('leader');
    s1.asServing();
    expect(s1.status.term).toBeGreaterThan(term);
    expect(contexts.map((context) => context.term)).toEqual([term, s1.status.term]);
    expect(endedTerms).toEqual([term]);
  });
});

describe('a state machine that cannot apply an entry', () => {
  it('stops its server with the error, and leaves the outcome unknown', () => {
    const stateMachine = stateMachineOf({
      apply() {
        throw new CannotApply('RAFT_VERSION', 'an entry of tomorrow');
      },
    });
    const s1 = new ActorHarness({ stateMachine }).asServing();
    const outcomes: string[] = [];
    s1.actor.propose(
      {
        kind: 'command',
        sessionId: 0,
        sequence: 0,
        firstUnacknowledged: 0,
        bytes: Uint8Array.of(1),
      },
      ({ type }) => outcomes.push(type),
    );
    s1.clock.settle();
    s1.receives(appended({ term: s1.status.term, match: s1.log.lastIndex }));
    expect(s1.status.role).toBe('stopped');
    expect(s1.failures).toMatchObject([{ code: 'RAFT_VERSION', message: 'an entry of tomorrow' }]);
    expect(outcomes).toEqual(['unknown']);
    expect(s1.applied.map(({ kind }) => kind)).not.toContain('command');
  });
});

it('cleans up once if a former leader stops', () => {
  let cleanupCount = 0;
  const hooks = new LeaderHooks({ stateMachine: { lead: () => () => cleanupCount++ } } as never);
  hooks.startLeading(1);
  hooks.stopLeading();
  hooks.stopLeading();
  expect(cleanupCount).toBe(1);
});
