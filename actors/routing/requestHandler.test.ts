/** Tests that large results of forwarded commands are produced locally instead of being sent. */
import { describe, expect, it } from 'vitest';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { requested, startRouter, timeoutMs } from '../../testSupport/harnesses/routerHarness.js';
import { decisionEntry, isDecision } from '../applying/logAhead.js';
import { omittedResultAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport/transport.js';
import { encodeBackupRequest } from './backupRequests.js';
import { QueryEvaluator } from './queryEvaluator.js';
import { RequestHandler } from './requestHandler.js';

/** A result above the size that a leader sends to a forwarding server. */
const largeResult = new Uint8Array(70_000);

/** Returns a router that has forwarded a command to `b`. */
function startForwarding() {
  const stage = startRouter();
  const responses: ForwardAnswer[] = [];
  stage.follow('b');
  stage.router.request(requested('command', 1), (answer) => responses.push(answer));
  const [sent] = stage.sent as [(typeof stage.sent)[0]];
  const answer = (response: ForwardAnswer) => sent.answer(response);
  return { ...stage, answers: responses, sequence: sent.sequence, answer };
}

describe('the large result of a forwarded command', () => {
  it('comes from the local state machine, without a copy', () => {
    const { apply, answer, answers: responses, sequence } = startForwarding();
    apply({ index: 6, sequence }, new Uint8Array(1)); // another server chose the same tag
    apply({ index: 7, sequence }, largeResult);
    answer(omittedResultAt(7));
    expect(responses.length).toBe(1);
    expect(responses[0]).toHaveProperty('index', 7);
    expect((responses[0] as { bytes?: Uint8Array }).bytes).toBe(largeResult);
  });

  it('waits until the entry is applied locally', () => {
    const { apply, answer, answers: responses, sequence } = startForwarding();
    answer(omittedResultAt(7));
    expect(responses).toEqual([]);
    apply({ index: 7, sequence }, largeResult);
    expect(responses.map(({ type }) => type)).toEqual(['done']);
  });

  it('is unknown if a snapshot covered the entry, or the wait times out', () => {
    for (const isSkipped of [true, false]) {
      const { apply, answer, answers: responses, clock } = startForwarding();
      answer(omittedResultAt(7));
      if (isSkipped) apply({ index: 8, sequence: 0 }, largeResult);
      else clock.advance(timeoutMs);
      expect(responses.map(({ type }) => type)).toEqual(['unknown']);
    }
  });
});

describe('a leader that serves a forwarded command', () => {
  /** Returns how many bytes the leader sends for a result of the given length. */
  function bytesSent(length: number, overrides: Partial<ForwardRequest>): number | 'left out' {
    const { follow, now, forwarded$, sent } = startRouter();
    follow('a');
    const responses: ForwardAnswer[] = [];
    const answer = (response: ForwardAnswer) => responses.push(response);
    const whenGone = () => {};
    const request = { ...requested('command', 1), ...overrides };
    forwarded$.next({ ...request, term: now.term, answer, whenGone } as Forwarded);
    sent[0]!.answer({ type: 'done', index: 7, bytes: new Uint8Array(length) });
    const [response] = responses as [Extract<ForwardAnswer, { type: 'done' }>];
    expect(response).toMatchObject({ type: 'done', index: 7 });
    return response.isLeftOut ? 'left out' : response.bytes.length;
  }

  it('does not let the request pass for a decision of its own', () => {
    const { follow, router, proposed } = startRouter();
    follow('a');
    const request = { ...requested('command', 1), ...decisionEntry(Uint8Array.of(1)) };
    router.request(request as ForwardRequest, () => {});
    expect(proposed.map(isDecision)).toEqual([false]);
  });

  it('omits a large result of a tagged command', () => {
    expect(bytesSent(70_000, { sequence: 5 })).toBe('left out');
    expect(bytesSent(3, { sequence: 5 })).toBe(3);
  });

  it('sends a large result if the command is untagged or has a session', () => {
    expect(bytesSent(70_000, {})).toBe(70_000);
    expect(bytesSent(70_000, { sequence: 5, sessionId: 2 })).toBe(70_000);
  });
});

describe('the request handler of a leader', () => {
  function serve(request: ForwardRequest, overrides?: Parameters<typeof stateMachineOf>[0]) {
    const s1 = new ActorHarness({ stateMachine: stateMachineOf(overrides) }).asServing();
    const { actor, clock } = s1;
    const options = {
      ...actor.dependencies,
      actor,
      encodeValue: (value: unknown) => value as Uint8Array,
    };
    const handler = new RequestHandler({ ...options, queries: new QueryEvaluator(options) });
    const responses: ForwardAnswer[] = [];
    const answer = (response: ForwardAnswer) => responses.push(response);
    handler.serve({ ...request, term: actor.term, answer, whenGone() {} });
    clock.settle();
    return { s1: s1.isReplicated(), handler, responses };
  }

  it.each([
    [65_536, 2],
    [65_537, 3],
  ])('announces a commit at once only if it omits the result: %i bytes', (length, leaderCommit) => {
    const apply = () => new Uint8Array(length);
    const { s1 } = serve({ ...requested('command', 1), sequence: 5 }, { apply });
    expect(s1.sentOf('AppendEntriesRequest').at(-1)).toMatchObject({ leaderCommit });
  });

  it('computes a deferred result', () => {
    function* read(bytes: Uint8Array) {
      yield undefined;
      return bytes;
    }
    const slicing = { prepare: () => undefined, read };
    const { responses } = serve(requested('command', 7), { slicing });
    expect(responses).toEqual([{ type: 'done', index: 3, bytes: Uint8Array.of(7) }]);
  });

  it('rejects the commands that wait for admission when it stops', () => {
    const { handler, responses } = serve(requested('command', 1), { shouldDelay: () => true });
    handler.stop();
    expect(responses).toEqual([{ type: 'notDone', reason: 'the server stopped' }]);
  });

  it('opens a view for a backup, and closes it when it stops', () => {
    const freeze = encodeBackupRequest({ type: 'freeze', id: 'a', index: 0, ms: 0 });
    const { s1, handler, responses } = serve(freeze);
    handler.stop();
    s1.actor.stop(() => {});
    expect([responses, s1.clock.timers]).toMatchObject([[{ type: 'done', index: 2 }], 0]);
  });
});
