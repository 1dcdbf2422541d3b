import { expect, it, onTestFinished } from 'vitest';
import { assign, createMachine } from 'xstate';
import { createTestCluster } from '../../../../testing/cluster/createTestCluster.js';
import { legacyEncodingOf } from '../../log/legacy/legacyEntries.js';
import { replicate } from '../../replicate.js';
import { activity } from '../../step/activity.js';
import { copyJson, pack, setEncoding, unpack } from './pack.js';

const bare = (fields: object = {}): any => Object.assign(Object.create(null), fields);
const isBare = (value: unknown): boolean => Object.getPrototypeOf(value) === null;

const echo = createMachine({
  context: ({ input }: any) => ({ input, made: bare({ owner: 'ann' }), plain: {} }),
  initial: 'idle',
  states: {
    idle: { on: { go: 'busy' } },
    busy: {
      invoke: {
        src: activity(async ({ input }) => input),
        input: ({ event }: any) => event.value,
        onDone: { target: 'done', actions: assign({ echoed: ({ event }) => event['output'] }) },
      },
    },
    done: { type: 'final' },
  },
  output: ({ context }: any) => context.echoed,
} as any);

it('an object without a prototype stays so in inputs, events, contexts and outputs', async () => {
  const machines = replicate({ echo }, { indexes: { echo: ['made.owner'] } });
  const cluster = createTestCluster({ servers: 1, seed: 1, stateMachine: machines });
  onTestFinished(() => cluster.stop());
  const logic = machines.actor(cluster, 'echo', 'k');
  await cluster.settled(logic.start({ input: bare() }));
  await cluster.settled(logic.execute(bare({ type: 'go', value: bare({ at: new Date(7) }) })));
  await cluster.advance(500);
  const { context, output } = await cluster.settled(logic.read());
  const { input, made, echoed, plain } = context;
  expect([input, made, echoed, output, plain].map(isBare)).toEqual([true, true, true, true, false]);
  expect(output).toEqual({ at: new Date(7) });
  const filter = { machine: 'echo', context: { 'made.owner': 'ann' } } as const;
  expect((await cluster.settled(machines.count(cluster, filter))).total).toBe(1);
});

it('an entry of level 6 reads and writes it as an ordinary object', () => {
  const packed = copyJson(pack(bare({ n: 1 }), 'value'));
  const outer = setEncoding(legacyEncodingOf(6));
  onTestFinished(() => void setEncoding(outer));
  expect(isBare(unpack(packed, 'value'))).toBe(false);
  expect(JSON.stringify(pack(bare({ n: 1 }), 'value'))).toBe('{"n":1}');
});
