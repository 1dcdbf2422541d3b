import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../../testSupport/manualClock.js';
import { isStampMismatch } from '../../sharding/admin/identityStamp.js';
import { type GroupHooks, groupStateMachine } from './groupStateMachine.js';

const entry = { index: 1, term: 1, at: 0, random: () => 0 };
const [forStore, forFirst, forSecond, misstamped] = [0, 1, 2, 3];

/** A store and two hooks that record their calls. Hook `n` claims requests that start with `n`. */
function setUp() {
  const calls: string[] = [];
  const record = <T>(call: string, result: T): T => {
    calls.push(call);
    return result;
  };
  const lead = (name: string) => () =>
    record(`${name}.lead`, () => record(`${name}.stop`, undefined));
  const hooks = [forFirst, forSecond].map(
    (n): GroupHooks => ({
      rejectCommand: (command) => record(`${n}.reject`, command[0] === n ? command : undefined),
      beforeApply: () => record(`${n}.beforeApply`, undefined),
      answerQuery: (query) => record(`${n}.query`, query[0] === n ? query : undefined),
      startWatch: (query) => record(`${n}.watch`, query[0] === n ? () => {} : undefined),
      afterRestore: () => record(`${n}.afterRestore`, undefined),
      lead: lead(`${n}`),
    }),
  );
  const restore = () => record('store.restore', undefined);
  const machine = groupStateMachine(
    {
      apply: (command) => record('store.apply', command),
      query: (query) => record('store.query', query),
      tick: () => record('store.tick', undefined),
      snapshot: () => [],
      restore,
      beginRestore: () => ({ push() {}, finish: restore }),
      lead: lead('store'),
    },
    hooks,
    (request) => (request[0] === misstamped ? undefined : request),
  );
  return { machine, takeCalls: () => calls.splice(0).join(' ') };
}

describe('the state machine of a group', () => {
  it('applies a command after all hooks, and only advances time for a rejected one', () => {
    const { machine, takeCalls } = setUp();
    machine.apply(Uint8Array.of(forStore), entry);
    expect(takeCalls()).toBe('1.reject 2.reject 1.beforeApply 2.beforeApply store.apply');
    machine.apply(Uint8Array.of(forFirst), entry);
    expect(takeCalls()).toBe('1.reject store.tick');
    machine.recovered!('id', entry);
    expect(takeCalls()).toBe('1.beforeApply 2.beforeApply store.apply');
  });

  it('gives a query or a watch to the first hook that claims it', () => {
    const { machine, takeCalls } = setUp();
    machine.query!(Uint8Array.of(forFirst));
    expect(takeCalls()).toBe('1.query');
    machine.query!(Uint8Array.of(forStore));
    expect(takeCalls()).toBe('1.query 2.query store.query');
    machine.watch!(Uint8Array.of(forSecond), () => {});
    expect(takeCalls()).toBe('1.watch 2.watch');
    expect(() => machine.watch!(Uint8Array.of(forStore), () => {})).toThrow('cannot be watched');
  });

  it('shows a request with a wrong stamp neither to the hooks nor to the store', () => {
    const { machine, takeCalls } = setUp();
    const request = Uint8Array.of(misstamped);
    const replies = [machine.apply(request, entry), machine.query!(request)];
    machine.watch!(request, (reply) => replies.push(reply));
    expect(replies.map(isStampMismatch)).toEqual([true, true, true]);
    expect(machine.isMisdirected!(request)).toBe(true);
    expect(takeCalls()).toBe('store.tick');
  });

  it('tells the hooks of a restore and of leadership after the store', () => {
    const { machine, takeCalls } = setUp();
    for (const restore of [() => machine.restore([]), () => machine.beginRestore!().finish()]) {
      restore();
      expect(takeCalls()).toBe('store.restore 1.afterRestore 2.afterRestore');
    }
    machine.lead!({ term: 1, clock: new ManualClock(), propose() {} })();
    expect(takeCalls()).toBe('store.lead 1.lead 2.lead 2.stop 1.stop store.stop');
  });
});
