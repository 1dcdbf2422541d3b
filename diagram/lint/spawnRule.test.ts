import { expect, it } from 'vitest';
import { createMachine, fromPromise, spawnChild } from 'xstate';
import { withLinkDefinition } from '../../machines/xstate/replicatedParts.js';
import { lintMachine } from './lintMachine.js';

const mail = fromPromise(async () => {});
const link = withLinkDefinition({ ...mail }, { machine: 'mail', key: undefined });
const spawn = spawnChild('mail');

function statesWithFindings(open: object, end: object, logic: object = mail): string[] {
  const states = { open: { on: { cancel: 'end' }, ...open }, end };
  const machine = createMachine(
    { initial: 'open', states } as never,
    { actors: { mail: logic } } as never,
  );
  return lintMachine(machine).flatMap(({ rule, state }) => (rule === 'spawn-at-end' ? state : []));
}

it.each([
  ['the transition', { on: { cancel: { target: 'end', actions: spawn } } }, {}, 'open'],
  ['the exit of the source', { exit: spawn }, {}, 'open'],
  ['the entry of the final state', {}, { entry: spawn }, 'end'],
])('reports a promise that %s creates, unless the machine goes on', (_, open, end, state) => {
  expect(statesWithFindings(open, { ...end, type: 'final' })).toEqual([state]);
  expect(statesWithFindings(open, end)).toEqual([]);
  expect(statesWithFindings(open, { ...end, type: 'final' }, link)).toEqual([]);
});

it('accepts a promise that an earlier step spawns', () => {
  expect(statesWithFindings({ entry: spawn }, { type: 'final' })).toEqual([]);
});
