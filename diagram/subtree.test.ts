/** Tests the parts and annotations of a chart, in the formats that show them. */
import { describe, expect, it } from 'vitest';
import { createMachine, setup } from 'xstate';
import { chartOf, statesOf } from './chart.js';
import { toDot } from './formats/toDot.js';
import { mermaidSizeProblem, toMermaid } from './formats/toMermaid.js';
import { toPlantUml } from './formats/toPlantUml.js';
import { toScxml } from './formats/toScxml.js';
import { subtreeOf, withDepth } from './subtree.js';
import { workflow, wristwatch } from './testSupport/largeCharts.fixture.js';
import { withInstances } from './withInstances.js';

describe('a large chart', () => {
  it('cut to one level keeps the transitions that leave the hidden states', () => {
    const chart = withDepth(chartOf(workflow), 1);
    expect(statesOf(chart)).toHaveLength(14);
    const text = toMermaid(chart);
    expect(text).toContain('workflow_intake --> failed : reject');
    expect(text).toContain('inside / 9 states');
    expect(text).not.toContain('undefined');
    expect(mermaidSizeProblem(chart, text)).toBeUndefined();
    expect(mermaidSizeProblem(chartOf(workflow), text)).toContain('103 states');
  });

  it('cut to a subtree keeps the states that it leads to', () => {
    const chart = subtreeOf(chartOf(wristwatch), 'stopwatch');
    expect(chart.states.map(({ name, type }) => `${name} ${type}`)).toEqual([
      'stopwatch compound',
      'regular final',
    ]);
    expect(toMermaid(chart)).toContain('Ⓗ resume');
  });

  it('shows counts of instances', () => {
    const chart = withInstances(chartOf(workflow), { byState: { 'intake.review': 12 } });
    expect(toMermaid(chart)).toContain('workflow_intake_review : instances / 12');
  });
});

it('a chart has the machines that it invokes only on request', () => {
  const payment = createMachine({
    initial: 'open',
    states: { open: { on: { pay: 'paid' } }, paid: {} },
  });
  const order = setup({ actors: { payment } }).createMachine({
    initial: 'paying',
    states: { paying: { invoke: { src: 'payment' } } },
  });
  expect(statesOf(chartOf(order))).toHaveLength(2);
  const chart = chartOf(order, { children: true });
  expect(toMermaid(chart)).toContain('payment (invoked)');
  expect(statesOf(chart)[3]!.transitions[0]!.line).toBe('payment > open: pay line 1');
  expect(toScxml(chart)).toBe(toScxml(chartOf(order)));
});

it('a description keeps its line breaks', () => {
  const on = { go: { target: 'b', description: 'three\nfour' } };
  const chart = chartOf(
    createMachine({
      id: 'm',
      initial: 'a',
      states: { a: { description: 'one\r\n  two', on }, b: {} },
    }),
  );
  expect(toMermaid(chart)).toMatch(/m_a : one\n *m_a : two\n.*three<br\/>four/su);
  expect(toPlantUml(chart)).toMatch(/m_a : one\nm_a : two\n.*three\\nfour/su);
  expect(toDot(chart)).toContain('one\\ltwo');
  expect(toScxml(chart)).toContain('one&#10;two');
});
