/**
 * Random charts must behave in an instance as they do under `createActor`: systems of actors, the
 * single actors of the earliest semantics, deep charts whose transitions take the fast path, and
 * charts that depend on the identity and the classes of their values.
 */
import { type AnyStateMachine, assign, createActor, createMachine, fromTransition } from 'xstate';
import { thrownBy } from '../../../../properties/evidence/searches/components/checks.js';
import { Dice } from '../../../../testSupport/runs/dice.js';
import { checkEqual } from '../../../../testSupport/runs/programChecks.js';
import { limits } from '../../model/limits.js';
import { copyJson } from '../../model/packing/pack.js';
import { newestSemantics } from '../../model/semanticsVersions.js';
import { type ComputedDraft } from '../../model/stepResult.js';
import { DraftedInstance, versionCodeOf } from '../../testSupport/drafts.fixture.js';
import type { World } from '../../testSupport/randomCharts.fixture.js';
import {
  buildMachine,
  chartFamily,
  describeActor,
  eventTypes,
  reportOf,
} from '../../testSupport/randomCharts.fixture.js';
import { drawValueChart } from '../../testSupport/valueCharts.fixture.js';

interface PlainTimer {
  readonly dueMs: number;
  readonly run: () => void;
}

/** Removes from a chart what needs a system of actors. */
function forSingleActor<Chart>(chart: Chart): Chart {
  return JSON.parse(JSON.stringify(chart), (name, part) => {
    if (name === 'invoke') return { ...part, src: 'activity', isInline: false };
    if (['systemId', 'onSnapshot', 'always'].includes(name)) return undefined;
    return part?.do && !['raise', 'cancel', 'throw'].includes(part.do) ? { do: 'emit' } : part;
  });
}

/** Returns a deep chart with transitions between any two states, and a log of its actions. */
function drawDeepChart(dice: Dice): AnyStateMachine {
  const targets = [undefined, ...'#a #a1 #a2 #b #b1 #b11 #b12 #b2 #c #end'.split(' ')];
  const note = (text: string): object => ({ type: 'note', params: () => text });
  const guards = [undefined, ({ context }: any) => context.log.length % 2 === 0];
  const state = (id: string, states: Record<string, object> = {}): object => {
    const transition = (): object => ({
      target: dice.pick(targets),
      reenter: id !== 'm' && dice.oneIn(2),
      guard: dice.pick(guards),
      actions: note(id),
    });
    const on = Object.fromEntries(
      dice.subset(0, 2, eventTypes).map((type) => [type, dice.list(1, 2, transition)]),
    );
    const input = ({ context, event }: any): unknown => [context.log.length, event.type];
    const [target] = Object.keys(states);
    const initial = target && dice.oneIn(9) ? { target, actions: note('initial') } : target;
    const invoke = dice.list(0, 1, () => ({ id, src: 'child', input }));
    return {
      id,
      on,
      invoke,
      initial,
      states,
      entry: note(`+${id}`),
      exit: dice.list(0, 1, () => note(`-${id}`)),
    };
  };
  const a = state('a', { a1: state('a1'), a2: state('a2') });
  const b = state('b', {
    b1: state('b1', { b11: state('b11'), b12: state('b12') }),
    b2: state('b2'),
  });
  const end = {
    id: 'end',
    type: 'final',
    entry: note('+end'),
    ...dice.pick([{}, {}, { output: 1 }, { exit: note('-end') }]),
  };
  const output = ({ context, event }: any): unknown => [context, event];
  const actions = { note: assign(({ context }: any, text) => ({ log: [...context.log, text] })) };
  const child = fromTransition(
    (it) => it,
    ({ input }) => input,
  );
  const config = { ...state('m', { a, b, c: state('c'), end }), context: { log: [] }, output };
  return createMachine(config as never, { actions, actors: { child } } as never);
}

/**
 * Whether a timer that can no longer be cancelled is about to fire while a later one has its id.
 * XState then loses track of the later timer, whereas an instance can still cancel it.
 */
function hitsTimerQuirk({ nextTimer, stored }: DraftedInstance): boolean {
  const { timerId, type } = nextTimer!.event as { timerId?: unknown; type: string };
  return nextTimer!.id === undefined && stored.timers.some(({ id }) => id === (timerId ?? type));
}

function checkActivities({ activities, activityEvents }: ComputedDraft, { running }: World): void {
  const received = activities.map(({ actor, input }): [string, unknown] => {
    const { path } = input as { path: string };
    const events = activityEvents.filter((it) => it.actor === actor && path.endsWith('callback'));
    return [path, events.map(({ event }) => event.type)];
  });
  checkEqual(
    'the activities',
    new Map(received),
    new Map([...running].map(([path, it]) => [path, it.received.splice(0)])),
  );
}

/** Takes random steps on both sides, and returns the drafts of the instance. */
export async function compareWithXState(
  dice: Dice,
  build: (world: World) => AnyStateMachine,
  level: number,
): Promise<ComputedDraft[]> {
  const [world, hosted]: [World, World] = [
    { running: new Map(), effects: [] },
    { running: new Map(), effects: [] },
  ];
  const [timers, emitted, drafts] = [new Set<PlainTimer>(), [] as unknown[], [] as ComputedDraft[]];
  let nowMs = 1_000;
  const clock = {
    setTimeout: (run: () => void, ms: number) => [...timers.add({ dueMs: nowMs + ms, run })].at(-1),
    clearTimeout: (timer: PlainTimer) => timers.delete(timer),
  };
  const plain = createActor(build(world), { clock, input: { path: '' } });
  plain.on('*', (event) => emitted.push(event));
  plain.subscribe({ error: () => {} });
  plain.start();
  let instance!: DraftedInstance;
  const describe = (snapshot: object): unknown =>
    copyJson(describeActor(level < 4 ? { ...snapshot, children: {} } : snapshot));
  /** Returns whether the root is still active. */
  const compare = (step: () => ComputedDraft): boolean => {
    const [expected, error] = [plain.getSnapshot(), thrownBy(() => drafts.push(step()))];
    if (timers.size > limits.timersPerInstanceMax) return false;
    if (world.running.size > limits.activitiesPerInstanceMax) return false;
    // XState drops an activity that a last step spawns, and an instance refuses that step.
    if (error?.message.includes('would never run') === true) return false;
    checkEqual(
      'the error of a step',
      error?.message.replaceAll(/x:\d+/gu, ''),
      (expected.error as Error | undefined)?.message.replaceAll(/x:\d+/gu, ''),
    );
    if (error !== undefined) return false;
    const { draft, snapshot } = instance;
    for (const effect of draft.effects) effect(() => {});
    checkEqual('the actors', describe(snapshot), describe(expected));
    checkEqual(
      'the effects',
      [draft.emitted, hosted.effects.splice(0)],
      [emitted.splice(0), world.effects.splice(0)],
    );
    if (expected.status !== 'active') return false;
    checkEqual(
      'the deadlines',
      draft.timers.map((it) => it.dueMs),
      [...timers].map((it) => it.dueMs),
    );
    // XState can enter a state that it has not left, and keeps the first invocation running. A
    // single actor replaces it.
    if (level < 4 && world.running.size > Object.keys(expected.children).length) return false;
    checkActivities(draft, world);
    return true;
  };
  let isActive = compare(
    () => (instance = new DraftedInstance(versionCodeOf(build(hosted)), level)).draft,
  );
  for (let count = 0; isActive && count < 12; count++) {
    const [timer] = [...timers].sort((a, b) => a.dueMs - b.dueMs);
    if (timer && dice.oneIn(3)) {
      if (hitsTimerQuirk(instance)) break;
      timers.delete(timer);
      nowMs = timer.dueMs;
      timer.run();
      isActive = compare(() => instance.fireNextTimer());
    } else if (instance.stored.activities.length > 0 && dice.oneIn(3)) {
      const activity = dice.pick(instance.stored.activities);
      const { path } = activity.input as { path: string };
      const [kind, value] = reportOf(path, level < 4 ? 0 : dice.between(0, 11));
      world.running.get(path)!.report(kind, value);
      // A promise reports in a microtask.
      await Promise.resolve();
      isActive = compare(() => instance.report(activity, kind, value));
    } else {
      const event = { type: dice.pick(eventTypes) };
      const canHandle = plain.getSnapshot().can(event);
      plain.send(event);
      isActive = compare(() => instance.send(event));
      if (isActive) checkEqual('whether an event is handled', instance.draft.handled, canHandle);
    }
  }
  return drafts;
}

export async function playCharts(dice: Dice): Promise<void> {
  const [warn, level] = [
    Reflect.get(console, 'warn'),
    dice.pick([2, 4, 7, newestSemantics, newestSemantics, newestSemantics]),
  ];
  const values = level === newestSemantics && dice.oneIn(2) ? drawValueChart(dice) : undefined;
  const deep = level >= 7 && dice.oneIn(3) ? drawDeepChart(dice) : undefined;
  const family = (values ?? deep) ? [] : dice.sample(chartFamily);
  const build = (world: World): AnyStateMachine => {
    if (level >= 4) return values?.(world) ?? deep ?? buildMachine(family, world);
    const {
      config,
      implementations: { actors, delays },
    } = buildMachine([forSingleActor(family[0]!)], world);
    return createMachine(
      config as never,
      { delays, actors: { activity: actors['activity'] } } as never,
    );
  };
  // XState warns of events for stopped actors.
  console.warn = () => {};
  try {
    await compareWithXState(dice, build, level);
  } finally {
    console.warn = warn;
  }
}
