/** Test fixture: a machine that produces every kind of change. */
import { assign, emit, setup } from 'xstate';

/** Counts, emits, ends, and has timers that change the state, do nothing or throw. */
export const counter = setup({
  types: { context: {} as { n: number } },
  actions: {
    add: assign({ n: ({ context }) => context.n + 1 }),
    fail: assign(() => {
      throw new Error('it broke');
    }),
  },
}).createMachine({
  context: { n: 0 },
  initial: 'on',
  on: { add: { actions: ['add', emit(({ context }) => ({ type: 'added', n: context.n }))] } },
  states: {
    on: { on: { wait: 'waiting', idle: 'idling', doom: 'doomed', end: 'off' } },
    waiting: { after: { 10: { target: 'on', actions: 'add' } } },
    idling: { after: { 10: { guard: () => false, target: 'on' } }, on: { end: 'off' } },
    doomed: { after: { 10: { actions: 'fail' } }, on: { end: 'off' } },
    off: { type: 'final' },
  },
});
