import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../properties/testSupport/manualClock.js';
import { DelayedRequests } from './delayedRequests.js';

/** A crowded leader with two commands and a query. Each command makes it crowded again. */
function crowdedLeader() {
  const clock = new ManualClock();
  const state = { isCrowded: true, refuses: false };
  const server = { term: 1, isLeader: true, stateMachine: { shouldDelay: () => state.isCrowded } };
  const bytes = new Uint8Array(0);
  const delayed = new DelayedRequests(server, clock, (_, respond) => {
    state.isCrowded = true;
    respond(state.refuses ? { type: 'notDone', reason: '' } : { type: 'done', index: 1, bytes });
  });
  const responses: string[] = [];
  for (const [sequence, kind] of (['command', 'command', 'query'] as const).entries())
    delayed.delay({ kind, sessionId: 0, sequence, firstUnacknowledged: 0, bytes }, ({ type }) =>
      responses.push(`${sequence} ${type}`),
    );
  return { clock, state, server, responses };
}

describe('delayed requests', () => {
  it('run in order when there is capacity, or after two seconds', () => {
    const { clock, state, responses } = crowdedLeader();
    clock.advance(10);
    expect(responses).toEqual([]);
    state.isCrowded = false;
    clock.advance(10);
    expect(responses).toEqual(['0 done']);
    clock.advance(2_000);
    expect(responses).toEqual(['0 done', '1 done', '2 done']);
  });

  it.each(['a refusal', 'a new term'])('are all rejected after %s', (cause) => {
    const { clock, state, server, responses } = crowdedLeader();
    state.isCrowded = false;
    if (cause === 'a refusal') state.refuses = true;
    else server.term++;
    clock.advance(1);
    expect(responses).toEqual(['0 notDone', '1 notDone', '2 notDone']);
  });
});
