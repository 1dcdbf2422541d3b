import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { transitionNames } from './model.js';

describe('the transitions of a chart', () => {
  it('are named by state, event and position, including eventless and delayed ones', () => {
    const machine = createMachine({
      id: 'door',
      initial: 'shut',
      on: { break: '.gone' },
      states: {
        shut: { on: { push: [{ guard: () => false, target: 'open' }, 'open'] } },
        open: { always: { guard: () => false, target: 'shut' }, after: { 100: 'shut' } },
        gone: { type: 'final' },
      },
    });
    expect([...transitionNames(machine).values()]).toEqual([
      'door: break line 1',
      'shut: push line 1',
      'shut: push line 2',
      'open: xstate.after.100.door.open line 1',
      'open: always line 1',
    ]);
  });

  it('are named by the id of their state if two states share a key', () => {
    const region = { initial: 'on', states: { on: { on: { stop: {} } } } } as const;
    const machine = createMachine({
      id: 'pair',
      type: 'parallel',
      states: { left: region, right: region },
    });
    expect([...transitionNames(machine).values()]).toEqual([
      'pair.left.on: stop line 1',
      'pair.right.on: stop line 1',
    ]);
  });
});
