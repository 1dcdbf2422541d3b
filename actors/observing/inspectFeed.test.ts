import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { Observer, InspectionEvent as XStateInspection } from 'xstate';
import { server } from '../../machines/server.js';
import { appendEntries } from '../../testSupport/charts/script.js';
import { eventually } from '../../testSupport/eventually.js';
import { ActorHarness } from '../../testSupport/harnesses/actorHarness.js';
import { type InspectionEvent, inspectFeed } from './inspectFeed.js';

/** Creates a leader, and collects its inspection events. */
function inspectLeader() {
  const stage = new ActorHarness();
  const events: InspectionEvent[] = [];
  const subscription = inspectFeed(stage.actor, (event) => events.push(event));
  stage.asServing();
  return { stage, events, subscription };
}

const ofType = <T extends InspectionEvent['type']>(events: readonly InspectionEvent[], type: T) =>
  events.filter((event) => event.type === type) as Extract<InspectionEvent, { type: T }>[];

describe('the inspection of a server', () => {
  it('starts with an actor whose logic is the statechart', () => {
    const { events } = inspectLeader();
    expect(events[0]).toMatchObject({ type: '@xstate.actor', rootId: 'raft:S1' });
    expect(events[0]!.actorRef).toMatchObject({ sessionId: 'raft:S1', logic: server });
    expect(ofType(events, '@xstate.actor')).toHaveLength(1);
  });

  it('reports the event, transitions, effects and snapshot of each step', () => {
    const { stage, events } = inspectLeader();
    events.length = 0;
    stage.proposes(7);
    stage.clock.settle();
    const [first] = ofType(events, '@xstate.event');
    expect(first!.event).toMatchObject({ type: 'ClientRequest' });
    const [transition] = ofType(events, '@xstate.microstep')[0]!._transitions;
    expect(transition).toMatchObject({ eventType: 'ClientRequest' });
    const effects = ofType(events, '@xstate.action').map(({ action }) => action.type);
    expect(effects).toContain('persist');
    const snapshots = ofType(events, '@xstate.snapshot');
    expect(snapshots).toHaveLength(ofType(events, '@xstate.event').length);
    expect(snapshots[0]!.snapshot).toMatchObject({ value: { leader: 'serving' } });
    expect(events[0]!.actorRef.getSnapshot()).toBe(snapshots.at(-1)!.snapshot);
  });

  it('names the sender of a message', () => {
    const { stage, events } = inspectLeader();
    events.length = 0;
    stage.receives(appendEntries({ from: 'S2', term: 9 }));
    const [received] = ofType(events, '@xstate.event');
    expect(received!.sourceRef).toMatchObject({ sessionId: 'raft:S2' });
  });

  it('contains only JSON values, with byte arrays replaced by their length', () => {
    const { stage, events } = inspectLeader();
    stage.proposes(7);
    stage.clock.settle();
    for (const { event } of ofType(events, '@xstate.event')) {
      expect(JSON.parse(JSON.stringify(event))).toEqual(event);
    }
    for (const { snapshot } of ofType(events, '@xstate.snapshot')) {
      expect(JSON.parse(JSON.stringify(snapshot))).toEqual(snapshot);
    }
    const text = JSON.stringify(ofType(events, '@xstate.event').map(({ event }) => event));
    expect(text).toContain('"1 bytes"');
  });

  it('ends on unsubscribe, and can be attached to a running server', () => {
    const { stage, events, subscription } = inspectLeader();
    subscription.unsubscribe();
    events.length = 0;
    stage.proposes(7);
    stage.clock.settle();
    expect(events).toEqual([]);
    inspectFeed(stage.actor, (event) => events.push(event));
    stage.proposes(7);
    stage.clock.settle();
    expect(events[0]!.type).toBe('@xstate.actor');
  });

  it('works with XState consumers such as the Stately inspector', async () => {
    const { createInspector } = await import('@statelyai/inspect');
    const sent: { type: string; name?: string; sessionId: string }[] = [];
    const inspector = createInspector({ send: (event) => void sent.push(event) });
    const observer: Observer<XStateInspection> = inspector.inspect;
    const stage = new ActorHarness();
    inspectFeed(stage.actor, observer);
    stage.asServing();
    // The inspector sends asynchronously, when idle.
    const expectSnapshotSent = () => expect(sent.at(-1)?.type).toBe('@xstate.snapshot');
    await eventually(expectSnapshotSent);
    expect(sent[0]).toMatchObject({ type: '@xstate.actor', name: 'S1', sessionId: 'raft:S1' });
    expect(JSON.parse((sent[0] as unknown as { definition: string }).definition).id).toBe('raft');
    const last = sent.findLast(({ type }) => type === '@xstate.snapshot');
    expect(last).toMatchObject({ snapshot: { value: { leader: 'serving' } } });
  });
});

it('an inspector can read the context as plain data from the first event on', () => {
  const context = { map: new Map([['a', [1]]]), set: new Set([2]), log: { toJSON: () => 3 } };
  const steps$ = of({ after: { context }, effects: [] }) as never;
  const snapshots: unknown[] = [];
  inspectFeed({ id: 'S1', steps$ }, ({ actorRef }) => snapshots.push(actorRef.getSnapshot()));
  expect(snapshots[0]).toHaveProperty('context', { map: { a: [1] }, set: [2], log: 3 });
});
