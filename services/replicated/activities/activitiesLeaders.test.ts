import { describe, expect, it } from 'vitest';
import { createActivityLog } from './orderLog.fixture.js';

describe('an activity across leader changes', () => {
  it('is rerun by the next leader with a higher token, and only that outcome is applied', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader(1).send({ type: 'pay' });
    log.commit();
    log.stepDown();
    log.clock.settle();
    expect(runs[0]!.signal.aborted).toBe(true);
    log.becomeLeader(2).commit();
    expect(runs).toHaveLength(2);
    expect(runs[1]!.token).toBeGreaterThan(runs[0]!.token);
    log.apply({ duty: 'settle', number: 1, token: runs[0]!.token, output: 'of the first' });
    expect(context().receipts).toEqual([]);
    runs[1]!.done({ output: 'of the second' });
    log.commit();
    expect(context().receipts).toEqual(['of the second']);
  });

  it('runs once even if its claim and outcome must be proposed again', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    for (let lost = 0; lost < 3; lost++) {
      expect(log.proposed).toMatchObject([{ duty: 'claim' }]);
      log.dropProposals();
      log.clock.advance(100);
    }
    log.commit();
    expect(runs).toHaveLength(1);
    runs[0]!.done({ output: 'paid' });
    for (let lost = 0; lost < 3; lost++) {
      expect(log.proposed).toMatchObject([{ duty: 'settle' }]);
      log.dropProposals();
      log.clock.advance(100);
    }
    log.commit();
    expect(runs).toHaveLength(1);
    expect(context().receipts).toEqual(['paid']);
  });

  it('is granted once per term and settled once, despite duplicate commands', () => {
    const { log, runs, context } = createActivityLog();
    log.becomeLeader().send({ type: 'pay' });
    log.commit();
    log.apply({ duty: 'claim', numbers: [1] });
    log.clock.settle();
    expect(runs).toHaveLength(1);
    const { token } = runs[0]!;
    for (const output of ['once', 'twice']) log.apply({ duty: 'settle', number: 1, token, output });
    expect(context().receipts).toEqual(['once']);
  });
});
