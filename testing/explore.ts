/**
 * Breadth-first exploration of a machine's states, with the shortest path to each. States with the
 * same abstraction count as one, represented by the first that is found. Every path is real: its
 * snapshots come from stepping the machine along exactly that path.
 *
 * `xstate/graph` has a similar search, but under an abstraction its paths splice states from
 * different histories and cannot be replayed. It also skips eventless transitions and does not
 * report which transitions a step took.
 */
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { canCome, type Model, type Stepped } from './model.js';
import { clockBeforeNext } from './modelClock.js';
import { eventsText, historyText } from './stateText.js';

/** An event and the state that it leads to. */
export interface Step extends Stepped {
  readonly event: EventObject;
}

/** A sequence of steps from the initial state. */
export interface Way {
  readonly begin: Stepped;
  readonly steps: readonly Step[];
}

export interface Exploration {
  readonly states: number;
  /** One path for each event in each state, except paths that are a prefix of another. */
  readonly ways: readonly Way[];
  /** Whether some states were left unexplored because `limit` was reached. */
  readonly isCut: boolean;
}

export interface ExploreOptions {
  readonly model: Model;
  readonly events: (snapshot: AnyMachineSnapshot) => readonly EventObject[];
  readonly abstract: (snapshot: AnyMachineSnapshot) => string;
  readonly limit: number;
}

export function explore({ model, events, abstract, limit }: ExploreOptions): Exploration {
  const textOf = ({ snapshot, clock }: Stepped) =>
    [abstract(snapshot), historyText(snapshot), ...clock.timers.map(({ event }) => event.type)]
      .filter((part) => part !== '')
      .join(' ');
  const begin = model.begin();
  const known = new Set([textOf(begin)]);
  const found: (readonly Step[])[] = [[]];
  const ways: Way[] = [];
  let isCut = false;
  for (let next = 0; next < found.length; next++) {
    const steps = found[next]!;
    const acts = actsIn(model, steps.at(-1) ?? begin, events);
    for (const act of acts) {
      const longer = extended(steps, begin, act);
      const isKnown = (last: Step) => known.has(textOf(last));
      const way = isKnown(longer.at(-1)!) ? (persisting(longer, act, isKnown) ?? longer) : longer;
      const text = textOf(way.at(-1)!);
      const isNew = !known.has(text);
      if (isNew && known.size < limit) {
        known.add(text);
        found.push(way);
        continue;
      }
      if (isNew) isCut = true;
      ways.push({ begin, steps: way });
    }
    // A state with successors needs no path of its own: it is a prefix of theirs.
    if (acts.length === 0) ways.push({ begin, steps });
  }
  return { states: known.size, ways, isCut };
}

/** A possible next step: sending an event, or firing the next timer. */
interface Act {
  readonly eventIn: (before: Stepped) => EventObject;
  readonly step: (before: Stepped) => Stepped;
}

/** Returns the moves that are possible in a state: each event, and the next timer. */
function actsIn(
  model: Model,
  { snapshot, clock }: Stepped,
  events: ExploreOptions['events'],
): readonly Act[] {
  if (snapshot.status !== 'active') return [];
  const acts: Act[] = events(snapshot)
    .filter((event) => canCome(event, snapshot))
    .map((event) => ({ eventIn: () => event, step: (before) => model.step(before, event) }));
  const fire: Act = {
    eventIn: (before) => before.clock.timers[0]!.event,
    step: (before) => model.fire(before),
  };
  return clock.timers.length === 0 ? acts : [...acts, fire];
}

/** Maximum number of times that a move is repeated to reach a starved timer. */
const againMax = 10_000;

/**
 * A move that leads to a known state may hide a starved timer, which never fires because earlier
 * timers keep being re-armed. Repeats the move, each time as late as possible, until another timer
 * is next. Returns undefined if that reaches no new state.
 */
function persisting(
  way: readonly Step[],
  act: Act,
  isKnown: (last: Step) => boolean,
): readonly Step[] | undefined {
  const longer = [...way];
  for (let again = 0; again < againMax; again++) {
    const last = longer.at(-1)!;
    const [first, ...waiting] = last.clock.timers;
    if (first === undefined || waiting.length === 0 || last.snapshot.status !== 'active') {
      return undefined;
    }
    const [next] = extended([], { ...last, clock: clockBeforeNext(last.clock) }, act) as [Step];
    if (next.clock.nowMs <= last.clock.nowMs) return undefined;
    if (!waiting.some((timer) => next.clock.timers.includes(timer))) return undefined;
    longer.push(next);
    if (!isKnown(next)) return longer;
  }
  return undefined;
}

function extended(steps: readonly Step[], begin: Stepped, act: Act): readonly Step[] {
  const before = steps.at(-1) ?? begin;
  const event = act.eventIn(before);
  try {
    return [...steps, { event, ...act.step(before) }];
  } catch (cause) {
    const events = eventsText([...steps.map((step) => step.event), event]);
    const message = cause instanceof Error ? cause.message : String(cause);
    throw new Error(`the machine threw after ${events}: ${message}`, { cause });
  }
}
