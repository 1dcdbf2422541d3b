import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createMachine } from 'xstate';
import { instance } from '../../step/messages/instanceLogic.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { awaitingActorsOf } from './awaitingActors.js';

const names = fc.oneof(
  { weight: 12, arbitrary: fc.constantFrom('child', 'größe', '😀', 'a,b', ']}') },
  fc.constantFrom('"', '\\', '\n', '{', '"actors":['),
);
const rarely = <T>(arbitrary: fc.Arbitrary<T>) =>
  fc.oneof({ weight: 12, arbitrary: fc.constant(undefined) }, arbitrary);
const sometimes = <T>(arbitrary: fc.Arbitrary<T>) =>
  fc.option(arbitrary, { nil: undefined, freq: 2 });
const actorsWith = (output: fc.Arbitrary<unknown>) =>
  fc.array(
    fc.record({
      number: fc.nat(2_000),
      parent: fc.nat(3),
      id: names,
      src: names,
      systemId: rarely(names),
      hasEnded: sometimes(fc.constant(true)),
      link: sometimes(
        fc.record({ address: names, id: names, isAsk: sometimes(fc.constant(true)) }),
      ),
      snapshot: fc.record({ status: fc.constantFrom('active', 'done'), output: rarely(output) }),
    }),
    { maxLength: 4 },
  );
const lookAlikes = fc.record({ actors: actorsWith(fc.nat()), lastActor: fc.nat() });
const states = fc.record({
  status: fc.constant('active'),
  context: fc.oneof(fc.constant({}), lookAlikes, fc.array(lookAlikes, { maxLength: 1 })),
  actors: sometimes(actorsWith(lookAlikes)),
  lastActor: sometimes(fc.nat()),
  invocations: sometimes(fc.tuple(names, fc.tuple(names, fc.nat()))),
});

it('finds the running links of a state, and none in its data', async () => {
  const property = fc.property(states, fc.constantFrom('', ' '), (state, largeMark) => {
    const expected = (state.actors ?? [])
      .filter(({ link, hasEnded }) => link && !hasEnded)
      .map(({ number, id, link }) => ({ number, id, linkId: link!.id }));
    const store = { work: 0 };
    expect(awaitingActorsOf({ text: JSON.stringify(state) + largeMark }, store)).toEqual(expected);
    expect(store.work).toBe(1_000 * expected.length);
  });
  await fc.assert(property, { seed: 130, numRuns: 3_000 });
});

it('does not parse the state that a step has written for a parent', () => {
  const invoke = [
    { src: 'child', id: 'a' },
    { src: 'child', id: 'b' },
  ];
  const parent = createMachine({ invoke }, { actors: { child: instance('child') } });
  const { text } = new DraftedInstance(versionCodeOf(parent)).stored;
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  expect(awaitingActorsOf({ text }, { work: 0 }).map(({ id }) => id)).toEqual(['a', 'b']);
  expect(parse).not.toHaveBeenCalled();
});
