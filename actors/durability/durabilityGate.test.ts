/** Tests of the gate: "updated on stable storage before responding to RPCs" (Figure 2). */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { vote } from '../../testSupport/charts/script.js';
import { slow } from '../../testSupport/sampling.js';
import { DurabilityGate } from './durabilityGate.js';

/** Returns a gate and the ids of the messages it released. A message's term serves as its id. */
function createGate() {
  const released: number[] = [];
  const gate = new DurabilityGate(({ message }) => released.push(message.term));
  const send = (number: number, awaits: number) => {
    const message = vote({ term: number, granted: true });
    gate.send({ type: 'send', to: 'S2', message, awaits });
  };
  const write = (number: number, lastIndex = number) =>
    gate.onWrite({
      type: 'persist',
      number,
      currentTerm: 1,
      votedFor: undefined,
      isVote: false,
      entries: [],
      lastIndex,
    });
  return { gate, left: released, send, write };
}

describe('the durability gate', () => {
  it('immediately sends a message that awaits no write, or a durable one', () => {
    const { gate, left: released, send, write } = createGate();
    send(1, 0);
    write(1);
    gate.onPersisted(1);
    send(2, 1);
    expect(released).toEqual([1, 2]);
  });

  it('holds a message until its write is durable and the gate is released', () => {
    const { gate, left: released, send, write } = createGate();
    write(1);
    send(1, 1);
    gate.releaseReady();
    expect(released).toEqual([]);
    gate.onPersisted(1);
    expect(released).toEqual([]);
    gate.releaseReady();
    expect(released).toEqual([1]);
    gate.releaseReady();
    expect(released).toEqual([1]);
  });

  it('releases all messages covered by one sync, in their original order', () => {
    const { gate, left: released, send, write } = createGate();
    for (const number of [1, 2, 3, 4]) write(number);
    send(1, 2);
    send(2, 4);
    send(3, 1);
    send(4, 3);
    gate.onPersisted(3);
    gate.releaseReady();
    expect(released).toEqual([1, 3, 4]);
    gate.onPersisted(4);
    gate.releaseReady();
    expect(released).toEqual([1, 3, 4, 2]);
  });

  it('returns the last log index of the latest durable write', () => {
    const { gate, write } = createGate();
    write(1, 7);
    write(2, 9);
    write(3, 4); // a conflicting suffix was truncated
    expect(gate.onPersisted(2)).toBe(9);
    expect(gate.onPersisted(3)).toBe(4);
  });

  it('ignores a repeated or older completion', () => {
    const { gate, left: released, send, write } = createGate();
    write(1, 5);
    write(2, 6);
    expect(gate.onPersisted(2)).toBe(6);
    expect(gate.onPersisted(2)).toBe(0);
    expect(gate.onPersisted(1)).toBe(0);
    expect(gate.durableWrite).toBe(2);
    send(1, 2);
    expect(released).toEqual([1]);
  });

  it('sends every message exactly once, and never before its write', slow, async () => {
    const action = fc.oneof(
      fc.record({ type: fc.constant('write' as const) }),
      fc.record({ type: fc.constant('send' as const), back: fc.nat(5) }),
      fc.record({ type: fc.constant('sync' as const), back: fc.nat(5) }),
    );
    const property = fc.property(fc.array(action, { maxLength: 60, size: 'max' }), (actions) => {
      const { gate, left: released, send, write } = createGate();
      const awaits: number[] = [];
      let writes = 0;
      let durable = 0;
      for (const step of actions) {
        const checked = released.length;
        if (step.type === 'write') write(++writes, writes * 10);
        else if (step.type === 'send')
          send(awaits.push(Math.max(0, writes - step.back)) - 1, awaits.at(-1)!);
        else {
          const number = Math.max(durable, writes - step.back);
          const lastIndex = gate.onPersisted(number);
          if (number > durable) expect(lastIndex).toBe(number * 10);
          durable = number;
          gate.releaseReady();
        }
        for (const sent of released.slice(checked))
          expect(awaits[sent]).toBeLessThanOrEqual(durable);
      }
      gate.onPersisted(writes);
      gate.releaseReady();
      expect(released.toSorted((a, b) => a - b)).toEqual(awaits.map((_, number) => number));
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });
});
