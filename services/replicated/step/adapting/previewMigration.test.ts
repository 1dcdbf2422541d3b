import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { replicate } from '../../replicate.js';
import { previewMigration } from './previewMigration.js';

/** Returns what a client of version 2 makes of a state of version 1. */
function preview(change: (context: any) => object) {
  const m = createMachine({ initial: 'a', states: { a: {}, b: {}, c: {} } });
  const migrate = (old: any) => ({ ...old, ...change(old.context) });
  const logic = replicate({ m }, { version: 2, migrate }).actor({} as never, 'm', 'k');
  return logic.resolve({ status: 'active', value: 'a', context: { euros: 2 } });
}

it('a preview lacks what depends on chance or on the clock, and keeps the rest', () => {
  const { context, value } = preview((old) => ({
    value: 'b',
    context: {
      cents: (old.euros *= 100),
      lines: new Map([['tea', { id: crypto.randomUUID(), since: new Date(0) }]]),
      codes: ['fixed', Math.random()],
      at: new Date(),
      day: new Date().toISOString().slice(0, 10),
    },
  }));
  expect(value).toBe('b');
  expect(context).toStrictEqual({ cents: 200, lines: new Map([['tea', { since: new Date(0) }]]) });
});

it('a state that is drawn by lot stays as stored, even if the first draws agree', () => {
  let runs = 0;
  expect(preview(() => ({ value: Math.random() + runs++ < 5 ? 'b' : 'c' })).value).toBe('a');
});

it('a preview treats children alike, and restores Math.random', () => {
  const { random } = Math;
  const stateWith = (context: object, value: string): any => ({
    status: 'active',
    value: 'a',
    context,
    actors: [{ state: { status: 'active', value, context } }, { snapshot: { context } }],
  });
  const migrate = (ms: number) => stateWith({ fixed: 1, ms, kind: ms === 0 ? {} : [] }, `${ms}`);
  expect(previewMigration(stateWith({}, 'old'), migrate)).toEqual(stateWith({ fixed: 1 }, 'old'));
  expect(Math.random).toBe(random);
});
