import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { createTestModel } from './createTestModel.js';
import { paths } from './paths.js';
import { propertyTest } from './propertyTest.js';
import { testPaths } from './testPaths.js';

const door = createMachine({
  initial: 'closed',
  on: { knock: { actions() {} } },
  states: {
    closed: { on: { open: 'opened', lock: 'locked' } },
    opened: { on: { close: 'closed' } },
    locked: { on: { unlock: 'closed' } },
  },
});

/** A door that does not unlock. Like a page, it has no button for an event that it ignores. */
function faultyDoor() {
  let state = 'closed';
  const calls: string[] = [];
  const move = (from: string, to: string) => () => {
    calls.push(state === from ? to : 'impossible');
    state = to;
  };
  const handlers = {
    events: {
      knock() {},
      open: move('closed', 'opened'),
      close: move('opened', 'closed'),
      lock: move('closed', 'locked'),
      unlock: move('locked', 'locked'),
    },
    states: { '*': ({ value }: { value: unknown }) => expect(state).toBe(value) },
    stop: () => void calls.push('stop'),
  };
  const reset = () => {
    state = 'closed';
    return handlers;
  };
  return { handlers, reset, calls };
}

describe.each(['test', 'testSync'] as const)('a failure of createTestModel in %s', (method) => {
  const events = ['open', 'close', 'lock', 'knock', 'unlock', 'open'].map((type) => ({ type }));
  const [path] = createTestModel(door).getPathsFromEvents(events);
  const run = async (system: any) => path![method](system);
  const unshrunk = { events: events.slice(0, 5), message: expect.stringContaining('not shrunk') };

  it('is shrunk after resets, with events that the state accepts', async () => {
    const { reset, calls } = faultyDoor();
    await expect(run(reset)).rejects.toThrow(/^after lock → unlock: /u);
    expect(calls).not.toContain('impossible');
  });

  it('is cut to its prefix, without a replay, if the system is ready-made', async () => {
    const { handlers, calls } = faultyDoor();
    await expect(run(handlers)).rejects.toMatchObject(unshrunk);
    expect(calls).toEqual(['opened', 'closed', 'locked', 'locked', 'stop']);
  });

  it('is kept if the function does not reset the system', async () => {
    const { handlers } = faultyDoor();
    await expect(run(() => handlers)).rejects.toMatchObject(unshrunk);
  });
});

it('a failure of paths on a ready-made system says how to shrink it', async () => {
  const path = paths(door).find(({ description }) => description.startsWith('lock → unlock'))!;
  await expect(path.test(faultyDoor().handlers)).rejects.toThrow('creates or resets it');
});

describe.each<[string, (sut: () => any) => Promise<unknown>]>([
  ['testPaths', (sut) => testPaths(door, { sut })],
  [
    'propertyTest',
    (sut) =>
      propertyTest(door, { sut, event: fc.constantFrom({ type: 'lock' }, { type: 'knock' }) }),
  ],
  [
    'createTestModel',
    (sut) =>
      createTestModel(door)
        .getPathsFromEvents([{ type: 'knock' }, { type: 'lock' }])[0]!
        .test(sut),
  ],
])('shrinking in %s', (_, run) => {
  it.each(['start', 'stop', 'check', 'knock'])(
    'keeps a failure after which %s throws',
    async (broken) => {
      let hasCrashed = false;
      const call = (name: string) => () => {
        if (hasCrashed && name === broken) throw new Error('the browser is gone');
      };
      const locked = () => {
        hasCrashed = true;
        throw new Error('the page has crashed');
      };
      const sut = () => {
        call('start')();
        const events = Object.fromEntries(door.events.map((type) => [type, call(type)]));
        return { events, states: { locked, '*': call('check') }, stop: call('stop') };
      };
      await expect(run(sut)).rejects.toThrow('lock: the page has crashed');
    },
  );
});
