import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { progressMachine } from '../../machines/state/progress.js';
import { chartOf } from '../chart.js';
import { diffCharts } from '../chartDiff.js';
import { pipelineOf } from '../testSupport/largeCharts.fixture.js';
import { withCoverage } from '../withCoverage.js';
import { chooseLayout } from './chooseLayout.js';
import type { Drawing } from './drawing.js';
import { shippedLayout } from './layeredLayout.js';
import { svgOf } from './svg.js';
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

describe('a large chart with a shared target', () => {
  const pipeline = chartOf(pipelineOf(12));
  const bandsOf = (drawing: Drawing) => svgOf(drawing, '').match(/(?<=<rect class=")gap[^"]*/gu);

  it.each([
    ['states', 'step1 […] → failed'],
    ['events', 'step1 fail [isFatal] → failed'],
    ['actions', 'step1 fail [isFatal] report → failed'],
    ['full', 'step1 fail [isFatal] report → failed'],
  ] as const)('has rows at the detail %s', async (detail, box) => {
    const drawing = await chooseLayout(pipeline, { detail, direction: 'down' });
    // The compact layout leaves plain arrows out of its tables.
    expect(boxesOf(drawing)[1]!.replace(' next → step2', '')).toBe(box);
    expect(boxesOf(drawing).at(-1)).toBe('failed also from 11 states');
    expect(drawing.edges.filter(({ to }) => to === 'pipeline.failed')).toHaveLength(1);
  });

  it('has no rows if all arrows are asked for', async () => {
    const drawing = await chooseLayout(pipeline, { allArrows: true });
    expect([boxesOf(drawing)[0], boxesOf(drawing).at(-1)]).toEqual(['step0', 'failed']);
    expect(drawing.edges.filter(({ to }) => to === 'pipeline.failed')).toHaveLength(12);
  });

  it.each(['states', 'events', 'actions'] as const)(
    'colours its rows at the detail %s',
    async (detail) => {
      const covered = withCoverage(pipeline, { 'step1: fail line 1': 3 });
      expect(bandsOf(await chooseLayout(covered, { detail }))).toEqual(Array(10).fill('gap'));
      const [before, after] = [
        pipelineOf(12, { 1: { fail: [] } }),
        pipelineOf(12, { 2: { fail: [] }, 3: { fail: 'failed' } }),
      ].map((machine) => chartOf(machine));
      const diff = await chooseLayout(diffCharts(before!, after!).chart, { detail });
      expect(bandsOf(diff)).toEqual(['gap added', 'gap removed', 'gap changed']);
      expect(boxesOf(diff).at(-1)).toBe('failed also from 10 states');
    },
  );

  it('wraps a long sequence into rows, unless its arrows would cross there', async () => {
    const skips = Array.from({ length: 30 }, (_, i) => [2 * i, { skip: `step${2 * i + 9}` }]);
    const plain = await chooseLayout(chartOf(pipelineOf(70)), {});
    const branched = await chooseLayout(chartOf(pipelineOf(70, Object.fromEntries(skips))), {});
    expect(plain.arrangements!.get('pipeline')).toBe('rows');
    expect(branched.arrangements!.get('pipeline')).not.toBe('rows');
  });

  it.each([12, 45])('of %i steps has each label near its source', async (length) => {
    const changes = { 1: { skip: 'step10' }, 11: { back: 'step2' } };
    const drawing = await chooseLayout(chartOf(pipelineOf(length, changes)), { direction: 'down' });
    for (const { from, label } of drawing.edges.filter(({ lines }) => lines.length > 0)) {
      const { box } = drawing.states.find(({ state }) => state.id === from)!;
      const gap = Math.max(label.y - box.y - box.height, box.y - label.y - label.height);
      expect(gap, from).toBeLessThan(70);
    }
  });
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
