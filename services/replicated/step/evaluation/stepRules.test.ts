/** What a step may not do, at its start or on an event, under each version of the semantics. */

import { describe, expect, it, onTestFinished } from 'vitest';
import { createActor, createMachine, enqueueActions, fromCallback, fromTransition } from 'xstate';
import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import { times } from '../../../../properties/evidence/searches/components/draws.js';
import {
  type LimitOverrides,
  overrideLimits,
} from '../../../../testSupport/actorProbes/limitOverrides.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import { activity } from '../activity.js';
import { instance } from '../messages/instanceLogic.js';
import { HostedMachine } from './hostedMachine.js';

type Action = (args: any, count: number) => unknown;

const reducer = fromTransition((state) => state, 0);
const [note, stranger] = [{ type: 'note' }, createActor(reducer)];
const spawning =
  (src: unknown): Action =>
  ({ enqueue }, count) =>
    times(count, (n) => enqueue.spawnChild(src, { id: `c${n}` }));
let outsideCount = 0;

function nest(depth: number): any {
  const entry = enqueueActions(
    ({ enqueue, event }: any) =>
      event.input > 1 && enqueue.spawnChild('nest', { input: event.input - 1 }),
  );
  return createMachine({ entry } as never, { actors: depth > 0 ? { nest: nest(depth - 1) } : {} });
}

const children = {
  reducer,
  nest: nest(6),
  keeper: fromTransition(
    (state) => state,
    ({ input }) => input,
  ),
  callback: fromCallback(() => {}),
  link: instance('m', ({ input }: any) => 'k'.repeat(input)),
};

const semanticsLevels = [1, 2, 4, 5, 7, 8, 9, newestSemantics];
/** The versions of the semantics that have systems of actors. */
const systemLevels = semanticsLevels.slice(2);

describe.each(['its start', 'an event'])('on %s, an instance', (moment) => {
  /** Returns those of `versions` that reject the action. */
  function rejecting(versions: number[], action: Action, count = 1): number[] {
    const actions = enqueueActions((args) => void action(args, count));
    const entry = moment === 'its start' ? actions : [];
    const actors = { work: activity(async () => {}), ...(versions === systemLevels && children) };
    const config = { context: {}, entry, on: { act: { actions }, note: {} } };
    return versions.filter((level) => {
      const machine = createMachine(config as never, { actors });
      const hosted = new HostedMachine({ name: 'm', machine, input: () => 0, traps: true });
      const versionCode = { ...versionCodeOf(machine), machines: new Map([['m', hosted]]) };
      const error = thrownBy(() => {
        const drafted = new DraftedInstance(versionCode, level);
        drafted.send(note);
        if (moment === 'an event') drafted.send({ type: 'act' });
      });
      expect(error).not.toBeInstanceOf(TypeError);
      return error !== undefined;
    });
  }

  it.each<[keyof LimitOverrides, number[], Action]>([
    [
      'timersPerInstanceMax',
      semanticsLevels,
      ({ enqueue }, count) => times(count, () => enqueue.raise(note, { delay: 1 })),
    ],
    ['delayMsMax', semanticsLevels, ({ enqueue }, delay) => enqueue.raise(note, { delay })],
    [
      'bigintDigitsMax',
      semanticsLevels,
      ({ enqueue }, count) => enqueue.emit({ ...note, n: BigInt('1'.repeat(count)) }),
    ],
    ['activitiesPerInstanceMax', systemLevels, spawning('work')],
    ['actorsMax', systemLevels, spawning('reducer')],
    ['depthMax', systemLevels, ({ enqueue }, input) => enqueue.spawnChild('nest', { input })],
    ['keyLengthMax', systemLevels, ({ enqueue }, input) => enqueue.spawnChild('link', { input })],
  ])('may reach %s, but not exceed it', (limit, versions, action) => {
    onTestFinished(overrideLimits({ [limit]: 3 }));
    expect([3, 4].map((count) => rejecting(versions, action, count))).toEqual([[], versions]);
  });

  it.each<[string, number[], Action]>([
    ['spawn a callback', systemLevels, spawning('callback')],
    ['spawn unknown logic', semanticsLevels, spawning(fromTransition((state) => state, 1))],
    ['run a side effect', semanticsLevels, ({ enqueue }) => enqueue(() => {})],
    ['run a missing action', semanticsLevels, ({ enqueue }) => enqueue('missing')],
    ['emit a numeric type', semanticsLevels, ({ enqueue }) => enqueue.emit({ type: 1 })],
    ['emit an actor', semanticsLevels, ({ enqueue, self }) => enqueue.emit({ ...note, self })],
    ['send to a foreign actor', semanticsLevels, ({ enqueue }) => enqueue.sendTo(stranger, note)],
    [
      'send to one later',
      semanticsLevels,
      ({ enqueue }) => enqueue.sendTo(stranger, note, { delay: 1 }),
    ],
    [
      'store a symbol in a child',
      systemLevels,
      ({ enqueue }) => enqueue.spawnChild('keeper', { input: Symbol('no data') }),
    ],
  ])('may not %s', (_, versions, action) => {
    expect(rejecting(versions, action)).toEqual(versions);
  });

  it.each<[string, number[], Action]>([
    ['call `self.send`', [1, 2], ({ self }) => self.send(note)],
    ['spawn an activity', [1, 2], spawning('work')],
    [
      'spawn in `assign`',
      [1, 2],
      ({ enqueue }) => enqueue.assign(({ spawn }: any) => void spawn('work', { id: 'c' })),
    ],
    ['call `Math.random`', [1, 2], () => Math.random()],
    ['read outside state', [1, 2, 4, 5], ({ enqueue }) => enqueue.assign({ n: ++outsideCount })],
  ])('may %s, except under the semantics %j', (_, versions, action) => {
    expect(rejecting(semanticsLevels, action)).toEqual(versions);
  });
});
