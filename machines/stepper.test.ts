/** Checks that the stepper, including its fast path, behaves exactly like an XState actor. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createActor } from 'xstate';
import { type EventBuilder, eventHistories } from '../testSupport/charts/eventHistories.js';
import { appendEntries, entry, logOfTerms } from '../testSupport/charts/script.js';
import { slow } from '../testSupport/sampling.js';
import { type Role, roleOf, type ServerSnapshot, server } from './server.js';
import { noSnapshot, type ServerInput } from './state/context.js';
import type { Effect } from './state/effects.js';
import { logStart } from './state/log.js';
import { defaultSettings } from './state/settings.js';
import { createStepper } from './stepper.js';

const input: ServerInput = {
  id: 'S1',
  settings: { ...defaultSettings, trailingEntriesMax: 2, leaseReads: true },
  currentTerm: 2,
  votedFor: undefined,
  base: logStart,
  snapshot: noSnapshot,
  nowMs: 0,
  entries: logOfTerms([1, 1, 2]),
};

const roles: readonly Role[] = ['follower', 'preCandidate', 'candidate', 'leader'];

/** Starts a reference server that uses only plain XState, and collects its effects. */
function startActor() {
  let performed: Effect[] = [];
  const perform = (_: unknown, { effects }: { effects: readonly Effect[] }) => {
    performed.push(...effects);
  };
  const actor = createActor(server.provide({ actions: { perform } }), { input }).start();
  const takeEffects = () => {
    const effects = performed;
    performed = [];
    return effects;
  };
  return { actor, takeEffects };
}

function traceOf(effects: readonly Effect[], { value, context }: ServerSnapshot) {
  const { log, ...rest } = context;
  const terms = log.slice(log.firstIndex, log.length).map(({ term }) => term);
  return { value, context: { ...rest, base: log.base, terms }, effects };
}

describe('the stepper', () => {
  it('yields the same states and effects as an XState actor for random events', slow, async () => {
    const rolesAndEvents = new Set<string>();
    const check = (history: readonly EventBuilder[]) => {
      const { actor, takeEffects } = startActor();
      const { stepper, effects } = createStepper(input);
      const byStepper = [traceOf(effects, stepper.snapshot)];
      const byActor = [traceOf(takeEffects(), actor.getSnapshot())];
      for (const makeEvent of history) {
        const event = makeEvent(stepper.snapshot);
        rolesAndEvents.add(`${roleOf(stepper.snapshot)} ${event.type}`);
        byStepper.push(traceOf(stepper.step(event), stepper.snapshot));
        actor.send(event);
        byActor.push(traceOf(takeEffects(), actor.getSnapshot()));
      }
      expect(byStepper).toEqual(byActor);
    };
    await fc.assert(fc.property(eventHistories, check), { seed: 1, numRuns: 120 });
    const eventTypes = 20;
    expect(rolesAndEvents.size).toBe(roles.length * eventTypes);
  });

  it('propagates an invariant violation and keeps its snapshot', () => {
    const { stepper } = createStepper(input);
    stepper.step(appendEntries({ term: 2, prevIndex: 3, prevTerm: 2, commit: 3 }));
    const { snapshot } = stepper;
    const overwriting = appendEntries({ term: 3, prevIndex: 1, prevTerm: 1, terms: [3] });
    expect(() => stepper.step(overwriting)).toThrow('Leader Completeness');
    expect(stepper.snapshot).toBe(snapshot);
    const heartbeat = appendEntries({ term: 2, prevIndex: 3, prevTerm: 2 });
    expect(stepper.step(heartbeat).map(({ type }) => type)).toEqual(['send', 'setTimer']);
  });

  it('throws at creation if the configuration is unreadable', () => {
    const truncatedJson = new TextEncoder().encode('{');
    const entries = [entry(1, 1, truncatedJson, 'configuration')];
    expect(() => createStepper({ ...input, entries })).toThrow(SyntaxError);
  });

  it('never mutates an earlier snapshot', () => {
    const { stepper } = createStepper(input);
    const { snapshot } = stepper;
    const before = traceOf([], snapshot);
    stepper.step(appendEntries({ term: 3, prevIndex: 2, prevTerm: 1, terms: [3, 3] }));
    stepper.step({ type: 'timer.election', atMs: 0 });
    expect(traceOf([], snapshot)).toEqual(before);
  });
});

it('a heartbeat takes the fast path, which reports its transition', () => {
  const taken: string[] = [];
  const onTransition = ({ eventType }: { eventType: string }) => taken.push(eventType);
  const { stepper } = createStepper(input, Object.assign(server.provide({}), { onTransition }));
  stepper.step(appendEntries({ term: 2 }));
  expect(taken).toEqual(['AppendEntriesRequest']);
});
