import { expect, it, vi } from 'vitest';
import { assign, createActor, createMachine, raise } from 'xstate';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { hostLogic } from './hostedLogic.js';

const count = assign(({ context }: any) => ({ n: context.n + 1 }));
const implementations = {
  actions: { count },
  actors: { child: createMachine({}) },
  delays: { later: 1e6 },
};
const viewOf = ({ status, value, context, output, children }: any) => [
  status,
  value,
  context,
  output,
  Object.keys(children),
];

it.each<[string, boolean, object]>([
  ['named and inline actions', true, { entry: ['count', { type: 'count' }, count] }],
  ['delays', true, { after: { 1000000: 'a', later: 'a' } }],
  ['an invocation', true, { invoke: { src: 'child' } }],
  ['an end', true, { type: 'final' }],
  ['an end with an output', false, { type: 'final', output: 7 }],
  ['an end with an exit action', false, { type: 'final', exit: count }],
  ['a systemId', false, { invoke: { src: 'child', systemId: 'c' } }],
  ['a raised event', false, { entry: raise({ type: 'back' }), on: { back: 'a' } }],
  ['an eventless transition', false, { always: 'a' }],
  ['children', false, { initial: 'c', states: { c: { entry: count } } }],
])('a target with %s is entered as in XState (fast path: %s)', (_, isFast, b) => {
  const a = { initial: 'inner', states: { inner: {} }, on: { go: 'b' } };
  const config = { context: { n: 0 }, initial: 'a', states: { a, b } };
  const output = ({ event }: any) => event.output;
  const machine = createMachine({ ...config, output } as never, implementations as never);
  const versionCode = versionCodeOf(machine);
  const { chart } = versionCode.machines.get('m')!;
  const slowPaths = [
    vi.spyOn(chart.machine, 'getInitialSnapshot'),
    vi.spyOn(chart.machine, 'transition'),
  ];
  const [plain, instance] = [createActor(machine).start(), new DraftedInstance(versionCode)];
  plain.send({ type: 'go' });
  const expected = viewOf(plain.getSnapshot());
  plain.stop();
  instance.send({ type: 'go' });
  expect(viewOf(instance.snapshot)).toEqual(expected);
  expect(slowPaths.map(({ mock }) => mock.calls.length)).toEqual([0, isFast ? 0 : 1]);
  expect(hostLogic(machine)).toBe(chart);
});
