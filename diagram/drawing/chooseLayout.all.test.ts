import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { progressMachine } from '../../machines/state/progress.js';
import { chartOf } from '../chart.js';
import { withCoverage } from '../withCoverage.js';
import { chooseLayout } from './chooseLayout.js';
import type { Drawing } from './drawing.js';
import { shippedLayout } from './layeredLayout.js';
import type { TextLine } from './textLayout.js';

const joined = (lines: readonly TextLine[]) =>
  lines.flatMap((line) => line.map(({ text }) => text)).join(' ');
const labelsOf = ({ edges }: Drawing) => edges.map(({ lines }) => joined(lines)).filter(Boolean);
const boxesOf = ({ states }: Drawing) =>
  states.map(({ card }) => joined(card.texts.map(({ line }) => line)));

const pay = [
  { guard: 'isFree', target: 'paid' },
  { guard: 'hasCard', target: 'paid', actions: 'charge' },
  { actions: 'complain' },
];
const states = { open: { entry: 'greet', on: { pay, skip: 'paid' } }, paid: {} };
const till = chartOf(createMachine({ id: 'till', initial: 'open', states } as never));

describe('the detail of a picture', () => {
  it.each([
    ['states', ['open', 'paid'], ['[…]']],
    ['events', ['open on pay […]', 'paid'], ['pay [1: isFree] pay [2: hasCard] skip']],
    [
      'actions',
      ['open entry greet pay [else] complain', 'paid'],
      ['pay [1: isFree] pay [2: hasCard] / charge skip'],
    ],
    [
      'full',
      [
        'open entry greet pay [isFree] → paid [hasCard] charge → paid [else] complain skip → paid',
        'paid',
      ],
      ['pay [isFree] pay [hasCard] skip'],
    ],
  ] as const)('%s decides what boxes and arrows show', async (detail, boxes, labels) => {
    const drawing = await chooseLayout(till, { detail });
    expect([boxesOf(drawing), labelsOf(drawing)]).toEqual([boxes, labels]);
  });

  it('is `actions` by default, and the shipped layout for a chart of this package', async () => {
    expect(await chooseLayout(till, {})).toEqual(await chooseLayout(till, { detail: 'actions' }));
    const own = chartOf(progressMachine);
    expect(await chooseLayout(own, {})).toEqual(await shippedLayout(own));
  });

  it('keeps the coverage of each transition', async () => {
    const counted = withCoverage(till, { 'open: pay line 1': 3 });
    const drawing = await chooseLayout(counted, { detail: 'events' });
    expect(labelsOf(drawing)).toEqual([
      'pay [1: isFree] (3) pay [2: hasCard] (never) skip (never)',
    ]);
    expect(boxesOf(drawing)[0]).toBe('open on pay […] never taken pay […]');
  });

  it('must be known', async () => {
    await expect(chooseLayout(till, { detail: 'all' as never })).rejects.toThrow(
      'detail: all is not one of auto, states, events, actions, full',
    );
  });
});

it.each([
  ['down', 'y'],
  ['right', 'x'],
] as const)('the direction %s orders the states by %s', async (direction, axis) => {
  const [open, paid] = (await chooseLayout(till, { direction })).states.map(({ box }) => box);
  const length = axis === 'x' ? open!.width : open!.height;
  expect(paid![axis]).toBeGreaterThan(open![axis] + length);
});

it('a wizard of 21 states runs in one direction, and says what it leaves out', async () => {
  const steps = Array.from({ length: 20 }, (_, i) => {
    const actions = ['Answer', 'Progress', 'Draft', 'History', 'Errors'].map(
      (part) => `storeThe${part}OfThisStepOnTheServer`,
    );
    const next = { guard: 'isValid', target: i < 19 ? `step${i + 1}` : 'finished', actions };
    const on = { next, edit: { actions }, ...(i > 0 && { back: `step${i - 1}` }) };
    return [`step${i}`, { entry: actions, on }];
  });
  const wizard = { initial: 'step0', states: { ...Object.fromEntries(steps), finished: {} } };
  const drawing = await chooseLayout(chartOf(createMachine(wizard as never)), {});
  const tops = drawing.states.map(({ box }) => box.y);
  expect(tops.filter((top, i) => top <= tops[i - 1]!)).toEqual([]);
  expect(drawing.caption).toContain('Actions and notes are left out');
  expect(labelsOf(drawing)).toHaveLength(39);
});
