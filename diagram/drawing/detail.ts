/** The levels of detail of a picture: what a state's box and an arrow's label contain. */
import { maxOf } from '../../machines/basics/arrays.js';
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import {
  guardTextOf,
  notesOf,
  propertiesOf,
  takenCountText,
  uniqueNames,
} from '../descriptions.js';
import { computedPlaceholder } from '../names.js';
import type { Card, LabelSections } from './drawing.js';
import { changeOf, type DrawnState, type Edge, isNeverTaken, needsRow } from './edges.js';
import { cardOf, commaSeparated } from './stateBoxLayout.js';
import { type TextLine, type TextSpan, wrap } from './textLayout.js';

/**
 * How much a picture shows:
 * - `states`: states and arrows, with `[…]` on an arrow that has a guard
 * - `events`: also events, guards and invoked actors
 * - `actions`: everything, with each transition once, as an arrow or as a row in its state
 * - `full`: everything, with a table of all transitions in each state, beside the arrows
 */
export type Detail = 'states' | 'events' | 'actions' | 'full';

/** The direction in which the arrows of a picture mainly point. */
export type Direction = 'down' | 'right';

/** The content of the boxes and labels of one chart. */
export interface Content {
  cardOf(state: ChartState): Card;
  labelOf(edge: Edge): LabelSections;
}

/** The numbers of characters at which labels and the lines of a box wrap. */
const labelLengthMax = { events: 22, actions: 38 } as const;
const lineLengthMax = 40;
/** Stands for guards that a level of detail leaves out. */
const guardMark = '[…]';

/** Returns the content of a picture in which each transition appears at most once. */
export function contentOf(chart: Chart, detail: Exclude<Detail, 'full'>): Content {
  const names = uniqueNames(chart);
  const nameOf = (id: string) => names.get(id)!;
  const statesById = new Map(statesOf(chart).map((state) => [state.id, state]));
  const guards = new Map(statesOf(chart).flatMap(numberedGuards));
  return {
    cardOf(state) {
      // A header spans the children of its state, so its lines can be longer.
      const lengthMax = lineLengthMax * Math.min(5, Math.ceil(statesOf(state).length / 4));
      if (detail === 'states')
        return cardOf({ ...withoutDetails(state), transitions: rowPerTarget(state) }, nameOf);
      const rows = state.transitions.filter(needsRow).map((row) => ({
        ...row,
        event: row.isInternal ? row.event : shortEvent(state, row),
        guard: guards.get(row),
      }));
      if (detail === 'actions')
        return cardOf({ ...state, transitions: rows }, nameOf, { lengthMax });
      const internal = rows.filter(({ isInternal }) => isInternal);
      const transitions = rows.filter(({ isInternal }) => !isInternal).map(withoutActions);
      const lines = summaryLines(state, internal);
      return cardOf({ ...withoutDetails(state), transitions }, nameOf, { lengthMax, lines });
    },
    labelOf({ from, transitions }) {
      if (detail === 'states')
        return transitions.some(isConditional) ? [[[{ text: guardMark, tone: 'guard' }]]] : [];
      const groups = new Map<string, readonly [events: Set<string>, suffix: TextLine]>();
      for (const transition of transitions) {
        const suffix = suffixOf(transition, guards.get(transition), detail === 'actions');
        const key = JSON.stringify(suffix);
        if (!groups.has(key)) groups.set(key, [new Set(), suffix]);
        groups.get(key)![0].add(shortEvent(statesById.get(from)!, transition));
      }
      return [...groups.values()].map(([events, suffix]) => {
        const isImplied =
          groups.size === 1 &&
          events.size === 1 &&
          events.has('always') &&
          suffix[0]?.tone === 'guard';
        const spans = isImplied ? [] : commaSeparated([...events], 'event');
        // An event's name is broken only if it is very long.
        const longest = maxOf([labelLengthMax[detail], ...spans.map(({ text }) => text.length)]);
        return wrap([...spans, ...suffix], Math.min(longest, lineLengthMax));
      });
    },
  };
}

/** Whether the level `events` leaves out anything of a chart. */
export function hasDetails(chart: Chart): boolean {
  return statesOf(chart).some(
    (state) =>
      state.description !== undefined ||
      propertiesOf({ ...state, invokes: [] }).length > propertiesOf(withoutDetails(state)).length ||
      state.transitions.some(
        (transition) =>
          transition.rules.length + notesOf(transition).length > 0 ||
          (transition.isInternal && transition.guard !== undefined),
      ),
  );
}

/**
 * Returns the guard text of each transition of a state. Arrows have no order, so if an event has
 * several guards, they are numbered in the order in which they are tried.
 */
function numberedGuards({ transitions }: ChartState) {
  return transitions.map((transition) => {
    const rivals = transitions.filter(
      ({ type, guard, change }) =>
        type === transition.type && guard !== undefined && change !== 'removed',
    );
    const position = rivals.length > 1 ? rivals.indexOf(transition) + 1 : 0;
    const text = guardTextOf(transition);
    return [transition, position > 0 ? `${position}: ${text}` : text] as const;
  });
}

/** Omits the actor's name from `done` and `error` if the state's box leaves no doubt about it. */
function shortEvent(
  { invokes, states, hiddenStates }: ChartState,
  { event, trigger }: ChartTransition,
): string {
  const isPlain = invokes.length === 1 && states.length === 0 && !hiddenStates;
  return isPlain && event === `${trigger} ${invokes[0]!.actor}` ? trigger : event;
}

/** Returns what follows the event in a label: the guard, actions, notes and count. */
function suffixOf(
  transition: ChartTransition,
  guard: string | undefined,
  hasActions: boolean,
): TextLine {
  const { rules, taken } = transition;
  const actions = rules.map((rule, i) => (i === 0 ? `/ ${rule}` : rule));
  const notes = notesOf(transition).map((note): TextSpan => ({ text: `(${note})`, tone: 'hint' }));
  return [
    ...(guard === undefined ? [] : [{ text: `[${guard}]`, tone: 'guard' } as const]),
    ...(hasActions ? [...commaSeparated(actions, 'rule'), ...notes] : []),
    ...(taken === undefined ? [] : [countSpan(taken)]),
  ];
}

function countSpan(taken: number | true): TextSpan {
  return { text: `(${takenCountText(taken)})`, tone: taken === 0 ? 'never' : 'hint' };
}

/** Lists a state's actors, and the events that it handles without a change of state. */
function summaryLines({ invokes }: ChartState, internal: readonly ChartTransition[]): TextLine[] {
  const eventsOf = (transitions: readonly ChartTransition[]) =>
    [...new Set(transitions.map(({ event }) => event))].map((event) =>
      transitions.some((item) => item.event === event && isConditional(item))
        ? `${event} ${guardMark}`
        : event,
    );
  const lists = [
    ['invoke', invokes.map(({ actor }) => actor), 'rule'],
    ['on', eventsOf(internal.filter((transition) => !isIgnored(transition))), 'event'],
    ['ignores', eventsOf(internal.filter(isIgnored)), 'event'],
    ['never taken', eventsOf(internal.filter(({ taken }) => taken === 0)), 'never'],
  ] as const;
  return lists
    .filter(([, texts]) => texts.length > 0)
    .map(([text, texts, tone]) => [{ text, tone: 'hint' }, ...commaSeparated(texts, tone)]);
}

/** Whether a transition makes its state ignore an event under all conditions. */
function isIgnored(transition: ChartTransition): boolean {
  return transition.isForbidden && !isConditional(transition);
}

function isConditional(transition: ChartTransition): boolean {
  return guardTextOf(transition) !== undefined;
}

/** Returns the rows of the level `states`, which say as much as an arrow without a label. */
function rowPerTarget({ transitions: all }: DrawnState): readonly ChartTransition[] {
  return [...new Set(all.flatMap(({ rowTargets = [] }) => rowTargets))].map((id) => {
    const transitions = all.filter(({ rowTargets }) => rowTargets?.includes(id));
    const { isFallback: _isFallback, taken: _taken, change: _change, ...first } = transitions[0]!;
    const change = changeOf({ transitions });
    return {
      ...withoutActions(first),
      event: '',
      guard: transitions.some(isConditional) ? computedPlaceholder : undefined,
      targets: [id],
      ...(isNeverTaken({ transitions }) && { taken: 0 }),
      ...(change && { change }),
    };
  });
}

function withoutActions(transition: ChartTransition): ChartTransition {
  return { ...transition, rules: [], reenters: false, description: undefined, meta: undefined };
}

function withoutDetails(state: ChartState): ChartState {
  const noTexts = { description: undefined, meta: undefined, output: undefined };
  return { ...state, ...noTexts, tags: [], entry: [], exit: [], invokes: [], transitions: [] };
}
