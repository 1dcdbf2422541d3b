import { expect, it } from 'vitest';
import { seemsToHoldMachine } from './nodeSourceFiles.js';

it.each([
  ["{ initial: 'idle', states }", true],
  ['{ initial: Step.idle, states: steps }', true],
  ['{ initial: firstOf(steps), states: { idle: {} } }', true],
  ['{ initial: node.initial?.key, states: convert(node) }', false],
  ['[{ initial: !!node.isFirst }, { states: all }]', false],
])('tells a chart from code that has its keys: %s', (text, expected) => {
  expect(seemsToHoldMachine(text)).toBe(expected);
});
