/**
 * Compares the three subcharts with running servers. After each step of a simulated server, the
 * chart gets the step's event and effects, and must arrive at the state that the server holds.
 */
import { describe, expect, it } from 'vitest';
import { type AnyStateMachine, createMachine, type EventObject, transition } from 'xstate';
import type { ServerStep } from '../actors/serverActor.js';
import type { Configuration } from '../machines/state/configuration.js';
import type { LogBase } from '../machines/state/log.js';
import { changeMachine, changeState } from '../machines/state/membershipChange.js';
import { type Progress, progressMachine } from '../machines/state/progress.js';
import { installationMachine, isWritingSnapshot } from '../machines/state/snapshotInstallation.js';
import { search } from '../properties/search/assertLaws.js';
import type { Law } from '../sim/law.js';

/** One step of a subchart: the state before and after, as the server holds it, and the events. */
interface SubchartStep {
  readonly before: { readonly value: string; readonly context: object };
  readonly after: { readonly value: string; readonly context: object };
  readonly events: readonly (EventObject & Record<string, unknown>)[];
}

interface Subchart {
  readonly chart: AnyStateMachine;
  readonly stepsOf: (step: ServerStep) => readonly SubchartStep[];
  /** Returns the part of the context that the chart models. */
  readonly project: (context: any) => unknown;
}

function progressEvents({ event, effects }: ServerStep, id: string, from: Progress, to: Progress) {
  const events: SubchartStep['events'][number][] = [];
  if (event?.type === 'AppendEntriesResponse' && event.from === id) {
    const { success, matchIndex } = event;
    // The rules, not the chart, choose where to probe next.
    const nextIndex = to.state === 'probing' ? to.nextIndex : 0;
    if (success) events.push({ type: 'accepted', matchIndex });
    else events.push({ type: 'refused', prevLogIndex: matchIndex, nextIndex });
  }
  if (event?.type === 'InstallSnapshotResponse' && event.from === id && event.isInstalled)
    events.push({ type: 'accepted', matchIndex: event.baseIndex });
  for (const effect of effects) {
    if (effect.type === 'sendChunk' && effect.to === id) {
      const { base, offset } = effect.message;
      const isNew = base.index !== from.installing?.base.index;
      events.push(isNew ? { type: 'compacted', base } : { type: 'chunkSent', offset });
    }
    if (effect.type !== 'send' || effect.to !== id) continue;
    const last = effect.message.type === 'AppendEntriesRequest' && effect.message.entries.at(-1);
    if (last) events.push({ type: 'sent', lastIndex: last.index, bytes: 0 });
  }
  return events;
}

const progress: Subchart = {
  chart: progressMachine,
  project: ({ progress: { matchIndex, nextIndex, inFlight, installing } }) => ({
    matchIndex,
    nextIndex,
    inFlight: inFlight.length,
    chunk: installing && [installing.base.index, installing.offset],
  }),
  stepsOf(step) {
    const { leadership, currentTerm } = step.before!.context;
    if ((step.event as { readonly term?: number }).term! < currentTerm) return [];
    const stateOf = (one: Progress) => ({ value: one.state, context: { progress: one } });
    return Object.entries(step.after.context.leadership?.progress ?? {}).flatMap(([id, after]) => {
      const before = leadership?.progress[id];
      // The chart leaves out that a follower may have lost acknowledged entries.
      if (before === undefined || after.matchIndex < before.matchIndex) return [];
      const events = progressEvents(step, id, before, after);
      return [{ before: stateOf(before), after: stateOf(after), events }];
    });
  },
};

const installation: Subchart = {
  chart: installationMachine,
  project: (context) => context,
  stepsOf({ event, effects, before, after }) {
    // The chart leaves out that a new leader drops its installation.
    if (after.context.leadership !== undefined) return [];
    const [from, to] = [before!, after].map(({ context: { installation: current } }) => ({
      value: current?.state ?? 'idle',
      context: { installation: current },
    }));
    const events: SubchartStep['events'][number][] = [];
    const isWriting = (base: LogBase) => isWritingSnapshot(from!.context.installation, base);
    if (event?.type === 'InstallSnapshotRequest') {
      // A server also refuses chunks for reasons outside the chart, such as a stale term.
      if (effects.some(({ type }) => type === 'storeChunk'))
        events.push({ ...event, type: 'chunk' });
    } else if (event?.type === 'chunkStored') events.push({ ...event });
    else if (event?.type === 'snapshotStored' && isWriting(event.snapshot.base))
      events.push({ type: event.type });
    else if (event?.type === 'snapshotFailed' && event.to === undefined && isWriting(event.base))
      events.push({ type: event.type });
    return [{ before: from!, after: to!, events }];
  },
};

const change: Subchart = {
  chart: changeMachine,
  project: ({ configuration: { members, outgoing, wanted } }) => ({ members, outgoing, wanted }),
  stepsOf({ event, before, after }) {
    const [from, to] = [before!.context, after.context];
    // The chart leaves out when a leader may take a step, so only the steps taken are compared.
    if (!from.leadership || from.configuration === to.configuration || !to.leadership) return [];
    const stateOf = (configuration: Configuration) => ({
      value: changeState(configuration),
      context: { configuration },
    });
    const cause =
      event?.type === 'ChangeMembers' ? event : { type: 'committed', hasCaughtUp: true };
    const [first, last] = [stateOf(from.configuration), stateOf(to.configuration)];
    return [{ before: first, after: last, events: [{ ...cause }] }];
  },
};

/** Returns the invariant that servers follow a subchart. It counts each change of state. */
function followsChart({ chart, stepsOf, project }: Subchart): Law {
  const sometimes: Record<string, number> = {};
  const textOf = ({ value, context }: SubchartStep['after']) =>
    `${value} ${JSON.stringify(project(context))}`;
  const compare = ({ before, after, events }: SubchartStep) => {
    let predicted = before;
    if (events.length > 0) predicted = chart.resolveState(before as never);
    for (const event of events) [predicted] = transition(chart, predicted as never, event);
    if (before.value !== after.value)
      sometimes[`${chart.id}: ${before.value} → ${after.value}`] = 1;
    if (textOf(predicted) === textOf(after)) return [];
    const types = events.map(({ type }) => type).join();
    return `${textOf(before)} and [${types}] give ${textOf(predicted)}, not ${textOf(after)}`;
  };
  const step = (_: string, serverStep: ServerStep) =>
    serverStep.before && serverStep.event && stepsOf(serverStep).flatMap(compare)[0];
  return { name: chart.id, sentence: 'Servers follow it.', watch: () => ({ sometimes, step }) };
}

const options = { runs: 40, failuresMax: 1, shrinkRunsMax: 0 };

describe('running servers', () => {
  it('follow the charts of progress, installation and membership changes', () => {
    const laws = [progress, installation, change].map(followsChart);
    const { found, sometimes } = search({ ...options, laws });
    expect(found?.violation).toBeUndefined();
    expect(Object.keys(sometimes)).toEqual(
      expect.arrayContaining([
        'progress: probing → replicating',
        'progress: replicating → probing',
        'progress: probing → snapshotting',
        'progress: snapshotting → replicating',
        'installation: idle → storing',
        'installation: storing → waiting',
        'installation: waiting → completing',
        'installation: completing → idle',
        'change: settled → learning',
        'change: learning → joint',
        'change: joint → settled',
      ]),
    );
  });

  it.each([
    ['replicating', progress],
    ['completing', installation],
    ['joint', change],
  ] as const)('differ from a chart whose state %s has no transitions', (state, subchart) => {
    const { config, implementations } = subchart.chart;
    const states = { ...config.states, [state]: {} };
    const chart = createMachine({ ...config, states }, implementations as never);
    const { found } = search({ ...options, laws: [followsChart({ ...subchart, chart })] });
    expect(found?.violation.law).toBe(chart.id);
  });
});
