/** Tests that large results of forwarded commands are produced locally instead of being sent. */
import { describe, expect, it } from 'vitest';
import { requested, startRouter, timeoutMs } from '../../properties/support/routerStage.js';
import { leftOutAt } from '../transport/forwardFormat.js';
import type { ForwardAnswer, Forwarded, ForwardRequest } from '../transport/transport.js';

/** A result above the size that a leader sends to a forwarding server. */
const long = new Uint8Array(70_000);

/** Returns a router that has forwarded a command to `b`. */
function startForwarding() {
  const stage = startRouter();
  const answers: ForwardAnswer[] = [];
  stage.follow('b');
  stage.router.request(requested('command', 1), (answer) => answers.push(answer));
  const [sent] = stage.sent as [(typeof stage.sent)[0]];
  const answer = (one: ForwardAnswer) => sent.answer(one);
  return { ...stage, answers, sequence: sent.sequence, answer };
}

describe('the large result of a forwarded command', () => {
  it('comes from the local state machine, without a copy', () => {
    const { apply, answer, answers, sequence } = startForwarding();
    apply({ index: 6, sequence }, new Uint8Array(1)); // another server chose the same tag
    apply({ index: 7, sequence }, long);
    answer(leftOutAt(7));
    expect(answers.length).toBe(1);
    expect(answers[0]).toHaveProperty('index', 7);
    expect((answers[0] as { bytes?: Uint8Array }).bytes).toBe(long);
  });

  it('waits until the entry is applied locally', () => {
    const { apply, answer, answers, sequence } = startForwarding();
    answer(leftOutAt(7));
    expect(answers).toEqual([]);
    apply({ index: 7, sequence }, long);
    expect(answers.map(({ type }) => type)).toEqual(['done']);
  });

  it('is unknown if a snapshot covered the entry, or the wait times out', () => {
    for (const comes of [true, false]) {
      const { apply, answer, answers, clock } = startForwarding();
      answer(leftOutAt(7));
      if (comes) apply({ index: 8, sequence: 0 }, long);
      else clock.advance(timeoutMs);
      expect(answers.map(({ type }) => type)).toEqual(['unknown']);
    }
  });
});

describe('a leader that serves a forwarded command', () => {
  /** Returns how many bytes the leader sends for a result of the given length. */
  function sentOf(length: number, asked: Partial<ForwardRequest>): number | 'left out' {
    const { follow, now, forwarded$, sent } = startRouter();
    follow('a');
    const answers: ForwardAnswer[] = [];
    const answer = (given: ForwardAnswer) => answers.push(given);
    const whenGone = () => {};
    const what = { ...requested('command', 1), ...asked };
    forwarded$.next({ ...what, term: now.term, answer, whenGone } as Forwarded);
    sent[0]!.answer({ type: 'done', index: 7, bytes: new Uint8Array(length) });
    const [given] = answers as [Extract<ForwardAnswer, { type: 'done' }>];
    expect(given).toMatchObject({ type: 'done', index: 7 });
    return given.isLeftOut ? 'left out' : given.bytes.length;
  }

  it('omits a large result of a tagged command', () => {
    expect(sentOf(70_000, { sequence: 5 })).toBe('left out');
    expect(sentOf(3, { sequence: 5 })).toBe(3);
  });

  it('sends a large result if the command is untagged or has a session', () => {
    expect(sentOf(70_000, {})).toBe(70_000);
    expect(sentOf(70_000, { sequence: 5, sessionId: 2 })).toBe(70_000);
  });
});
