/** Tests the content of a server's protocol trace. */
import { expect, it } from 'vitest';
import { installed } from '../../testSupport/charts/script.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import type { TraceLine } from './protocolTrace.js';

/** Traces an election, a write and a read. */
function trace() {
  const lines: TraceLine[] = [];
  const s1 = new ActorHarness({ protocolTrace: (line) => lines.push(JSON.parse(line)) });
  s1.asServing().proposes(7);
  s1.reads();
  s1.clock.settle();
  s1.isReplicated().receives(installed({ term: 2, index: 1 }));
  const linesOf = <T extends TraceLine['type']>(type: T) =>
    lines.filter((line) => line.type === type) as (TraceLine & { type: T })[];
  return { s1, linesOf };
}

it('has the start, and each durable write, sent message, applied entry and served read', () => {
  const { s1, linesOf } = trace();
  expect(linesOf('start')).toMatchObject([{ cluster: 'proof', server: 'S1', number: 1 }]);
  expect(linesOf('durable').map(({ write }) => write)).toEqual([1, 2, 3]);
  expect(linesOf('send')).toHaveLength(s1.sent.length);
  expect(linesOf('apply').map(({ entry }) => entry.content)).toEqual([
    { voters: s1.voters, oldVoters: [], nonVoters: [] },
    'noOp',
    expect.stringMatching(/^command:[\da-f]+$/u),
  ]);
  const reads = linesOf('step').flatMap(({ confirmedReads }) => confirmedReads);
  expect(linesOf('serve').map(({ read }) => read)).toEqual(reads.map(({ read }) => read));
  expect(reads).toHaveLength(1);
});

it('has the input, the state and the effects of each step', () => {
  const { linesOf } = trace();
  const steps = linesOf('step');
  const writes = steps.flatMap((step) => step.writes);
  expect(writes.map(({ kind }) => kind)).toEqual(['vote', 'entries', 'entries']);
  expect(steps.flatMap(({ messages }) => messages)).toEqual(
    linesOf('send').map(({ message }) => message),
  );
  for (const { state, isDiskFaulty } of steps)
    expect([state.votes, isDiskFaulty]).toEqual([
      /candidate/iu.test(state.role) ? [] : undefined,
      undefined,
    ]);
  expect(steps.slice(-2).map(({ received }) => received)).toMatchObject([
    { type: 'AppendEntriesResponse', success: true, index: 3 },
    { type: 'InstallSnapshotResponse', success: true, index: 1 },
  ]);
});
