import { describe, expect, it } from 'vitest';
import { AppendHistory } from './history.js';

function historyWithClock() {
  const clock = { ms: 0 };
  return { clock, history: new AppendHistory(() => clock.ms) };
}

describe('a history', () => {
  it('numbers the tags of each worker, so that they are unique', () => {
    const { history } = historyWithClock();
    const tags = ['r1', 'r2', 'r1'].map((worker) => history.recordSend(worker, 'k').tag);
    expect(tags).toEqual(['r1.1;', 'r2.1;', 'r1.2;']);
  });

  it('counts an append in flight as unknown', () => {
    const { history } = historyWithClock();
    history.recordSend('r1', 'k');
    expect(history.countOutcomes()).toEqual({ done: 0, notDone: 0, unknown: 1 });
    expect(history.sent[0]!.settledMs).toBe(Number.POSITIVE_INFINITY);
  });

  it('records when a tag was sent, settled and acknowledged', () => {
    const { clock, history } = historyWithClock();
    clock.ms = 5;
    const [first, second] = [history.recordSend('r1', 'k'), history.recordSend('r2', 'k')];
    clock.ms = 7;
    history.recordOutcome(second, { type: 'done', length: 5 });
    clock.ms = 9;
    history.recordOutcome(first, { type: 'notDone', reason: 'no leader' });
    expect(first).toMatchObject({ sentMs: 5, settledMs: 9 });
    expect(history.acknowledgedMs).toEqual([7]);
    expect(history.countOutcomes()).toEqual({ done: 1, notDone: 1, unknown: 0 });
    expect(history.countOutcomes('r2')).toEqual({ done: 1, notDone: 0, unknown: 0 });
  });
});
