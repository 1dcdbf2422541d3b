import { expect, it } from 'vitest';
import { createMachine, fromCallback, fromObservable, fromPromise, fromTransition } from 'xstate';
import { validateMachine } from './examine.js';

it.each([
  ['a promise', fromPromise(async () => 1), 'activity()'],
  ['a ticker', fromCallback(({ sendBack }) => sendBack({ type: 'tick' })), '`after`'],
  ['an observable', fromObservable(() => ({ subscribe: () => ({ unsubscribe() {} }) })), '`after`'],
  ['a reducer', fromTransition((state) => state, {}), '`after`'],
  ['a machine', createMachine({}), 'a machine of its own'],
])('the error for invoking %s suggests a replacement', (_, src, remedy) => {
  const machine = createMachine({ invoke: { src: src as never } });
  const [finding] = validateMachine('order', machine);
  expect(finding!.remedy).toContain(remedy);
  expect(finding!.remedy.includes('activity()')).toBe(remedy === 'activity()');
});
