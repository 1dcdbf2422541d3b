import { describe, expect, it } from 'vitest';
import { assign, createMachine, enqueueActions } from 'xstate';
import { replicate } from '../../replicate.js';
import { instance } from '../../step/messages/instanceLogic.js';
import { atLevel } from '../../testSupport/atLevel.fixture.js';
import { Jobs } from '../../testSupport/jobs.fixture.js';

const width = 100;

/** What the parent does with the outcome that it handles as number 70. */
interface Reaction {
  readonly target?: string;
  readonly actions?: unknown;
}

/** Runs a parent whose children end at once. It collects their outputs in `outputs`. */
async function run({ target, actions = [] }: Reaction = {}, level?: number) {
  const child = createMachine({
    context: ({ input }: any) => ({ n: input }),
    initial: 'over',
    states: { over: { type: 'final' } },
    output: ({ context }: any) => context.n,
  } as never);
  // Each step restores the parent as a new actor.
  const restored = new Set<unknown>();
  const collect = assign(({ context, event, self }: any) => {
    restored.add(self);
    return { outputs: [...context.outputs, event.output] };
  });
  const guard = ({ context }: any): boolean => context.outputs.length === 69;
  const late = assign(({ context, event }: any) => ({ late: [...context.late, event.output] }));
  const m = createMachine(
    {
      context: { outputs: [], late: [] },
      entry: enqueueActions(({ enqueue }: any) => {
        for (let n = 0; n < width; n++) enqueue.spawnChild('child', { id: `c${n}`, input: n });
      }),
      initial: 'first',
      states: { first: {}, second: {}, over: { type: 'final' } },
      on: {
        'xstate.done.actor.*': [
          { guard, target, actions: [collect, actions].flat() },
          { actions: collect },
        ],
        '@lateOutput': { actions: late },
      },
    } as never,
    { actors: { child: instance('child') } } as never,
  );
  const code = replicate({ m, child }, { history: { m: { entries: 1_000, payloads: true } } });
  const jobs = await new Jobs().serve(level === undefined ? code : atLevel(level, code));
  await jobs.start('k');
  await jobs.deployment.wait(2_000);
  const { entries } = await jobs.admin('history');
  const handled = entries.filter(({ cause }: any) => cause === 'message');
  const parent = await jobs.admin('describe');
  return { jobs, parent, handled, stepCount: restored.size };
}

const all = Array.from({ length: width }, (_, n) => n);
const sorted = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);

describe('a wide parent', () => {
  it('handles each outcome once, in the order of its history, in fewer steps', async () => {
    const [joined, single] = [await run(), await run({}, 9)];
    for (const { parent, handled } of [joined, single]) {
      expect(sorted(parent.context.outputs)).toEqual(all);
      expect(handled.map(({ event }: any) => event.output)).toEqual(parent.context.outputs);
    }
    expect(single.stepCount).toBeGreaterThanOrEqual(width);
    expect(joined.stepCount).toBeLessThan(width);
  });

  it('records the state that each outcome has led to', async () => {
    const { handled } = await run({ target: '.second' });
    expect(handled.map(({ value }: any) => value)).toEqual(
      all.map((n) => (n < 69 ? 'first' : 'second')),
    );
  });

  it('takes no outcome after its end', async () => {
    const { parent } = await run({ target: '.over' });
    expect(parent.status).toBe('done');
    expect(parent.context.outputs).toHaveLength(70);
  });

  it('gets the outputs of the children that an outcome has stopped as late outputs', async () => {
    const actions = enqueueActions(({ enqueue }: any) => {
      for (const n of all) enqueue.stopChild(`c${n}`);
    });
    const { outputs, late } = (await run({ actions })).parent.context;
    expect(outputs).toHaveLength(70);
    expect(sorted([...outputs, ...late])).toEqual(all);
  });

  it('fails on the outcome that throws, and handles the rest after a retry', async () => {
    let isBroken = true;
    const { jobs, parent } = await run({ actions: assign(() => JSON.parse(isBroken ? '' : '{}')) });
    expect(parent.status).toBe('error');
    expect(parent.context.outputs).toHaveLength(69);
    isBroken = false;
    await jobs.admin('retry');
    await jobs.deployment.wait(2_000);
    expect(sorted((await jobs.admin('describe')).context.outputs)).toEqual(all);
  });
});
