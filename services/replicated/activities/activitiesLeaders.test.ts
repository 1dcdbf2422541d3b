import { describe, expect, it } from 'vitest';
import { logOf } from './orderLog.fixture.js';

describe('an activity across leader changes', () => {
  it('is rerun by the next leader with a higher token, and only that outcome is applied', () => {
    const { log, works, context } = logOf();
    log.takesOffice(1).send({ type: 'pay' });
    log.commit();
    log.leavesOffice();
    log.clock.settle();
    expect(works[0]!.signal.aborted).toBe(true);
    log.takesOffice(2).commit();
    expect(works).toHaveLength(2);
    expect(works[1]!.token).toBeGreaterThan(works[0]!.token);
    log.apply({ duty: 'settle', number: 1, token: works[0]!.token, output: 'of the first' });
    expect(context().receipts).toEqual([]);
    works[1]!.done({ output: 'of the second' });
    log.commit();
    expect(context().receipts).toEqual(['of the second']);
  });

  it('runs once even if its claim and outcome must be proposed again', () => {
    const { log, works, context } = logOf();
    log.takesOffice().send({ type: 'pay' });
    for (let lost = 0; lost < 3; lost++) {
      expect(log.proposed).toMatchObject([{ duty: 'claim' }]);
      log.loses();
      log.clock.advance(100);
    }
    log.commit();
    expect(works).toHaveLength(1);
    works[0]!.done({ output: 'paid' });
    for (let lost = 0; lost < 3; lost++) {
      expect(log.proposed).toMatchObject([{ duty: 'settle' }]);
      log.loses();
      log.clock.advance(100);
    }
    log.commit();
    expect(works).toHaveLength(1);
    expect(context().receipts).toEqual(['paid']);
  });

  it('is granted once per term and settled once, despite duplicate commands', () => {
    const { log, works, context } = logOf();
    log.takesOffice().send({ type: 'pay' });
    log.commit();
    log.apply({ duty: 'claim', numbers: [1] });
    log.clock.settle();
    expect(works).toHaveLength(1);
    const { token } = works[0]!;
    for (const output of ['once', 'twice']) log.apply({ duty: 'settle', number: 1, token, output });
    expect(context().receipts).toEqual(['once']);
  });
});
