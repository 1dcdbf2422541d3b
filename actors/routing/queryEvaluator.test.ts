import { describe, expect, it, vi } from 'vitest';
import { ActorHarness, stateMachineOf } from '../../testSupport/harnesses/actorHarness.js';
import { ManualClock } from '../../testSupport/manualClock.js';
import type { ForwardAnswer, Forwarded } from '../transport/transport.js';
import { backpressureOf, QueryEvaluator, whenAppliedLocally } from './queryEvaluator.js';

const query: Forwarded = {
  kind: 'query',
  bytes: new Uint8Array(),
  sessionId: 0,
  sequence: 0,
  firstUnacknowledged: 0,
  term: undefined,
  answer: () => {},
  whenGone: () => {},
};

describe('the backpressure of a forwarded query', () => {
  it('is what a transport implements as whenWritable', () => {
    const request = {
      ...query,
      waiting: [] as (() => void)[],
      whenWritable(this: { waiting: (() => void)[] }, run: () => void) {
        this.waiting.push(run);
      },
    };
    const evaluate = () => expect.unreachable('the requester is not writable');
    backpressureOf(request)(evaluate);
    expect(request.waiting).toEqual([evaluate]);
  });

  it('is absent if a transport does not implement it', () => {
    let evaluations = 0;
    backpressureOf(query)(() => evaluations++);
    expect(evaluations).toBe(1);
  });
});

describe('long reads', () => {
  /** Starts three reads of 200 steps each. The second one throws. */
  function startReads() {
    function* read(bytes: Uint8Array) {
      for (let step = 0; step < 200; step++) yield undefined;
      if (bytes[0] === 2) throw new Error('bad read');
      return bytes;
    }
    const { actor, clock } = new ActorHarness({
      stateMachine: stateMachineOf({ slicing: { prepare: () => undefined, read } }),
    }).asServing();
    const queries = new QueryEvaluator({
      actor,
      clock,
      encodeValue: (value) => value as Uint8Array,
    });
    const responses: ForwardAnswer[] = [];
    const whenWritable = vi.fn((run: () => void) => run());
    for (const name of [1, 2, 3])
      queries.serveForwarded({
        ...query,
        bytes: Uint8Array.of(name),
        answerBytesMax: 1,
        whenWritable,
        answer: (response) => void responses.push(response),
      });
    return { clock, queries, responses, whenWritable };
  }

  it('span several ticks, and end in order with their own results', () => {
    const { clock, responses } = startReads();
    expect(responses).toEqual([]);
    clock.settle();
    expect(responses).toMatchObject([
      { bytes: Uint8Array.of(1) },
      { type: 'threw', message: 'bad read' },
      { bytes: Uint8Array.of(3) },
    ]);
  });

  it('do not start for a client that has stopped reading meanwhile', () => {
    const { clock, responses, whenWritable } = startReads();
    whenWritable.mockImplementation(() => {});
    clock.settle();
    expect(responses).toHaveLength(1);
  });

  it('are not done if the server stops', () => {
    const { queries, responses } = startReads();
    queries.stop();
    expect(responses.map(({ type }) => type)).toEqual(['notDone', 'notDone', 'notDone']);
  });
});

it('a wait for an index on a stopped server ends once, and leaves no timer', () => {
  const [clock, done] = [new ManualClock(), vi.fn()];
  const whenApplied = (_: number, reject: (reason: string) => void) => reject('stopped');
  const actor = { lastApplied: 0, whenApplied } as never;
  whenAppliedLocally(1, { actor, clock, deadlineMs: 100 }, done);
  expect([done.mock.calls, clock.timers]).toEqual([[['stopped']], 0]);
});
