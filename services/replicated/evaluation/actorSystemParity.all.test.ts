/** A differential test: random charts behave in an instance as they do under `createActor`. */
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { createActor } from 'xstate';
import { limits } from '../sandbox/limits.js';
import type { ComputedDraft } from '../stepResult.js';
import { DraftedInstance, releaseOf } from '../testSupport/drafts.fixture.js';
import {
  buildMachine,
  chartFamily,
  describeActor,
  eventTypes,
  reportOf,
  type World,
} from '../testSupport/randomCharts.fixture.js';

const operation = fc.oneof(
  { weight: 3, arbitrary: fc.record({ send: fc.constantFrom(...eventTypes) }) },
  { weight: 2, arbitrary: fc.constant('timer' as const) },
  { weight: 2, arbitrary: fc.record({ activity: fc.nat(9), report: fc.nat(5) }) },
);

class ManualClock {
  nowMs = 1_000;
  readonly timers = new Set<{ readonly dueMs: number; readonly run: () => void }>();

  setTimeout(run: () => void, delayMs: number) {
    const timer = { dueMs: this.nowMs + delayMs, run };
    this.timers.add(timer);
    return timer;
  }

  clearTimeout(timer: never): void {
    this.timers.delete(timer);
  }

  fireNext(): void {
    const timer = [...this.timers].toSorted((a, b) => a.dueMs - b.dueMs)[0]!;
    this.timers.delete(timer);
    this.nowMs = timer.dueMs;
    timer.run();
  }
}

it('random charts with children behave as under createActor', async () => {
  // XState warns of events for stopped actors.
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  const seen = new Set<string>();
  const operations = fc.array(operation, { minLength: 12, maxLength: 12 });
  const property = fc.asyncProperty(chartFamily, operations, async (family, operations) => {
    const [world, hostedWorld] = [0, 1].map((): World => ({ running: new Map(), effects: [] })) as [
      World,
      World,
    ];
    const clock = new ManualClock();
    const plain = createActor(buildMachine(family, world), { clock, input: { path: '' } });
    const emitted: unknown[] = [];
    plain.on('*', (event) => emitted.push(event));
    plain.subscribe({ error: () => {} });
    plain.start();
    let instance!: DraftedInstance;

    /** Runs the hosted side of a step, and compares. Returns whether the root is still active. */
    const compare = (step: () => ComputedDraft): boolean => {
      const expected = plain.getSnapshot();
      if (expected.status === 'error') {
        expect(step).toThrow((expected.error as Error).message);
        seen.add('an error at the root');
        return false;
      }
      fc.pre(clock.timers.size <= limits.timersPerInstanceMax);
      const draft = step();
      for (const effect of draft.effects) effect(() => {});
      expect(describeActor(instance.snapshot)).toEqual(describeActor(expected));
      expect(draft.emitted).toEqual(emitted.splice(0));
      expect(hostedWorld.effects.splice(0)).toEqual(world.effects.splice(0));
      if (expected.status !== 'active') return false;
      const deadlines = (timers: Iterable<{ dueMs: number }>) => [...timers].map((t) => t.dueMs);
      expect(deadlines(draft.timers)).toEqual(deadlines(clock.timers));
      const received = draft.activities.map(({ actor, input }) => {
        const { path } = input as { path: string };
        const events = draft.activityEvents.filter((event) => event.actor === actor);
        return [path, path.endsWith('callback') ? events.map(({ event }) => event.type) : []];
      });
      const running = [...world.running].map(([path, effect]) => [path, effect.received.splice(0)]);
      expect(Object.fromEntries(received)).toEqual(Object.fromEntries(running));
      for (const feature of featuresOf(draft)) seen.add(feature);
      return true;
    };

    const release = releaseOf(buildMachine(family, hostedWorld));
    let isActive = compare(() => (instance = new DraftedInstance(release)).draft);
    for (const operation of operations) {
      if (!isActive) return;
      const { activities } = instance.stored;
      if (operation === 'timer') {
        if (clock.timers.size === 0) continue;
        if (hitsTimerQuirk(instance)) return;
        clock.fireNext();
        isActive = compare(() => instance.fireNextTimer());
      } else if ('send' in operation) {
        const event = { type: operation.send };
        const canHandle = plain.getSnapshot().can(event);
        plain.send(event);
        isActive = compare(() => instance.send(event));
        if (isActive) expect(instance.draft.handled).toBe(canHandle);
      } else if (activities.length > 0) {
        const activity = activities[operation.activity % activities.length]!;
        const { path } = activity.input as { path: string };
        const [kind, value] = reportOf(path, operation.report);
        world.running.get(path)!.report(kind, value);
        // A promise reports in a microtask.
        await Promise.resolve();
        isActive = compare(() => instance.report(activity, kind, value));
        seen.add(`a report: ${kind}`);
      }
    }
  });
  await fc.assert(property, {
    seed: 1,
    numRuns: 110,
  });
  warn.mockRestore();
  expect([...seen].sort()).toEqual([
    'a child that ended: done',
    'a child that ended: error',
    'a child that ended: stopped',
    'a grandchild',
    'a report: done',
    'a report: error',
    'a report: event',
    'a report: snapshot',
    'a systemId',
    'a timer between actors',
    'an activity of a child',
    'an error at the root',
    'an event for an activity',
    'an order of entry',
  ]);
});

function featuresOf({ state, timers, activities, activityEvents }: ComputedDraft): string[] {
  const { actors = [] } = state;
  const features = {
    'a grandchild': actors.some(({ parent }) => parent > 0),
    'a systemId': actors.some(({ systemId }) => systemId !== undefined),
    'a timer between actors': timers.some(({ actor, to }) => actor !== to),
    'an activity of a child': activities.some(({ source }) => source.startsWith('[')),
    'an event for an activity': activityEvents.length > 0,
    'an order of entry': state.order !== undefined,
  };
  const ended = actors.flatMap((actor) =>
    actor.state === undefined || actor.state.status === 'active'
      ? []
      : `a child that ended: ${actor.state.status}`,
  );
  return [...ended, ...Object.entries(features).flatMap(([name, isSeen]) => (isSeen ? name : []))];
}

/**
 * Whether a timer that can no longer be cancelled is about to fire while a later one has its id.
 * XState then loses track of the later timer, whereas an instance can still cancel it.
 */
function hitsTimerQuirk({ nextTimer, stored }: DraftedInstance): boolean {
  const { timerId, type } = nextTimer!.event as { timerId?: unknown; type: string };
  const hasItsId = ({ id }: { id: string | undefined }) => id === (timerId ?? type);
  return nextTimer!.id === undefined && stored.timers.some(hasItsId);
}
