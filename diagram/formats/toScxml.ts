/**
 * Writes a statechart as W3C SCXML 1.0. Whatever SCXML cannot express (action names, descriptions,
 * tags, coverage) goes into the `raftchart` namespace, which other readers ignore. Guards are
 * variables of the ECMAScript data model, which are false until the reader defines them
 * (`scxmlGuards.ts`). Events select the same transitions as in XState (`scxmlEvents.ts`).
 */
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { descriptionLines, stateLines } from '../descriptions.js';
import { escapeXml, safeIdentifiers } from '../escaping.js';
import { parseCancel, parseRaise } from '../names.js';
import { inMatchingOrder, invalidIdCharacters, ScxmlEvents, scxmlId } from './scxmlEvents.js';
import { ScxmlGuards } from './scxmlGuards.js';

type Attributes = Readonly<Record<string, string | undefined>>;

interface WriteContext {
  readonly chart: Chart;
  readonly ids: ReadonlyMap<string, string>;
  readonly events: ScxmlEvents;
  readonly guards: ScxmlGuards;
  /** The id of a top-level final state that ends the machine when its root state is done. */
  readonly endId: string | undefined;
}

/** Returns the SCXML text of a chart, with a final newline. */
export function toScxml(source: Chart): string {
  const chart = withoutInvokedMachines(source);
  const ids = safeIdentifiers(chart, [], invalidIdCharacters);
  const states = statesOf(chart);
  const hasRootElement =
    chart.type !== 'compound' ||
    stateLines(chart).length + chart.transitions.length + (chart.initial?.rules.length ?? 0) > 0 ||
    chart.states.some(({ type }) => type === 'history') ||
    states.some(({ transitions }) => transitions.some((t) => t.targets.includes(chart.id)));
  let endId = hasRootElement && canFinish(chart) ? '_done' : undefined;
  while (endId !== undefined && [...ids.values()].includes(endId)) endId += '_';
  const [events, guards] = [new ScxmlEvents(chart, ids), new ScxmlGuards(chart, ids)];
  const context = { chart, ids, events, guards, endId };
  const attributes = {
    xmlns: 'http://www.w3.org/2005/07/scxml',
    'xmlns:raftchart': 'urn:raftchart:chart:1',
    version: '1.0',
    datamodel: 'ecmascript',
    name: chart.name,
    initial: scxmlIdList(
      hasRootElement ? [chart.id] : (chart.initial?.targets ?? [chart.states[0]!.id]),
      context,
    ),
  };
  const childLines = hasRootElement
    ? stateElement(chart, context)
    : chart.states.flatMap((state) => stateElement(state, context));
  const variables = [...guards.labelsByVariable].flatMap(([id, label]) =>
    element('data', { id, expr: 'false', 'raftchart:guard': label }),
  );
  const lines = [
    '<?xml version="1.0" encoding="UTF-8"?>',
    ...element('scxml', attributes, [
      ...(variables.length > 0 ? element('datamodel', {}, variables) : []),
      ...childLines,
      ...(endId === undefined ? [] : element('final', { id: endId })),
    ]),
  ];
  return `${lines.join('\n')}\n`;
}

/** Whether a state has the final states that it needs to be done. */
function canFinish({ type, states }: ChartState): boolean {
  if (type !== 'parallel') return states.some((child) => child.type === 'final');
  return states.every((child) => child.type === 'history' || canFinish(child));
}

/** Drops invoked machines, which SCXML would run as substates. The `invoke` elements remain. */
function withoutInvokedMachines(state: ChartState): ChartState {
  const children = state.states.filter(({ isInvoked }) => isInvoked !== true);
  return { ...state, states: children.map(withoutInvokedMachines) };
}

function stateElement(state: ChartState, context: WriteContext): readonly string[] {
  const { id, type, initial, output } = state;
  const targets = scxmlIdList(initial?.targets ?? [], context);
  const name = context.ids.get(id)!;
  const hasActions = (initial?.rules.length ?? 0) > 0;
  const attributes = {
    id: name,
    ...(type === 'history' ? { type: state.history } : {}),
    ...(type === 'compound' && initial && !hasActions ? { initial: targets } : {}),
    'raftchart:id': name === id ? undefined : id,
    'raftchart:name': id.endsWith(state.name) ? undefined : state.name,
    'raftchart:description': state.description,
    'raftchart:tags': state.tags.length > 0 ? state.tags.join(' ') : undefined,
    'raftchart:meta': state.meta,
    'raftchart:output': output,
    'raftchart:instances': state.instances?.toString(),
    'raftchart:hiddenStates': state.hiddenStates?.toString(),
    'raftchart:active': state.isActive === true ? 'true' : undefined,
  };
  const tag = { atomic: 'state', compound: 'state' }[type as string] ?? type;
  if (type === 'history') {
    return element(
      tag,
      attributes,
      targets === '' ? [] : element('transition', { target: targets }),
    );
  }
  const initialElement =
    hasActions && type === 'compound'
      ? element(
          'initial',
          {},
          element('transition', { target: targets }, initial!.rules.flatMap(actionElement)),
        )
      : [];
  return element(tag, attributes, [...initialElement, ...childElements(state, context)]);
}

function childElements(state: ChartState, context: WriteContext): readonly string[] {
  const delays = delaysOf(state, context);
  const entry = [...state.entry.flatMap(actionElement), ...delays.map((delay) => delay.send)];
  const exit = [...delays.map((delay) => delay.cancel), ...state.exit.flatMap(actionElement)];
  return [
    ...(entry.length > 0 ? element('onentry', {}, entry) : []),
    ...(exit.length > 0 ? element('onexit', {}, exit) : []),
    ...state.invokes.flatMap(({ id, name }) =>
      element('invoke', { id: scxmlId(id), type: 'raftchart', src: name }),
    ),
    ...(state === context.chart ? endTransition(context) : []),
    ...inMatchingOrder(state.transitions).flatMap((transition) =>
      transitionElement(state, transition, context),
    ),
    ...state.states.flatMap((child) => stateElement(child, context)),
    ...(state.type === 'final' && isJson(state.output)
      ? element('donedata', {}, element('content', { expr: state.output }))
      : []),
  ];
}

/** Ends the machine when its root state is done, as XState does. */
function endTransition({ chart, events, endId }: WriteContext): readonly string[] {
  if (endId === undefined) return [];
  const { event, tests } = events.matcherOf(`xstate.done.state.${chart.id}`);
  return element('transition', { event, cond: tests[0], target: endId });
}

function transitionElement(
  state: ChartState,
  transition: ChartTransition,
  context: WriteContext,
): readonly string[] {
  const { guard, condition, targets, taken } = transition;
  const { event, tests: eventTests } = context.events.matcherOf(transition.type);
  const tests = [...eventTests, ...regionTests(state, transition, context)];
  const guardTests = condition ? [context.guards.expressionOf(condition, tests.length > 0)] : [];
  const cond = [...tests, ...guardTests].join(' && ') || undefined;
  const staysInside = targetsDescendants(state, transition);
  // SCXML treats a transition as internal only if its targets are proper descendants.
  const entered = targets.flatMap((id) =>
    staysInside && id === state.id ? defaultChildIds(state) : id,
  );
  const isSelfTransition = targets.every((target) => target === state.id);
  const attributes = {
    event,
    cond,
    // An internal transition gets no target, because SCXML would exit and re-enter a state that
    // targets itself.
    target: transition.isInternal ? undefined : scxmlIdList(entered, context),
    type: staysInside ? 'internal' : undefined,
    'raftchart:event':
      event === undefined || event === transition.event ? undefined : transition.event,
    'raftchart:guard': cond === guard ? undefined : guard,
    'raftchart:target':
      (transition.isInternal || staysInside) && targets.includes(state.id)
        ? scxmlIdList(targets, context)
        : undefined,
    'raftchart:reenter':
      !transition.isInternal && isSelfTransition
        ? String(transition.reenters || state.type === 'atomic')
        : undefined,
    'raftchart:forbidden': transition.isForbidden ? 'true' : undefined,
    'raftchart:description': transition.description,
    'raftchart:meta': transition.meta,
    'raftchart:taken': taken === undefined ? undefined : String(taken),
  };
  return element('transition', attributes, transition.rules.flatMap(actionElement));
}

/**
 * Returns tests that no region inside `state` handles the event. In XState, a region that handles
 * an event hides it from all ancestors. In SCXML, the event still reaches them from the other
 * regions, and both transitions are taken if one of them has no target.
 */
function regionTests(
  state: ChartState,
  { type, isInternal }: ChartTransition,
  { events, guards, ids }: WriteContext,
): readonly string[] {
  const regions = statesOf(state).flatMap((outer) =>
    outer.type === 'parallel' ? outer.states : [],
  );
  return [...new Set(regions.flatMap(statesOf))].flatMap(({ id, transitions }) =>
    transitions.flatMap(({ condition, ...inner }) => {
      const eventTests = events.overlapTests(type, inner.type);
      if (eventTests === undefined || !(isInternal || inner.isInternal)) return [];
      const guardTests = condition ? [guards.expressionOf(condition, true)] : [];
      return `!(${[`In('${ids.get(id)}')`, ...eventTests, ...guardTests].join(' && ')})`;
    }),
  );
}

function targetsDescendants(
  state: ChartState,
  { reenters, isInternal, targets }: ChartTransition,
): boolean {
  const descendantIds = new Set(statesOf(state).map(({ id }) => id));
  return (
    !reenters &&
    !isInternal &&
    state.type !== 'atomic' &&
    targets.every((id) => descendantIds.has(id))
  );
}

/** Returns the states that a transition without `reenter` enters if a state targets itself. */
function defaultChildIds({ type, initial, states }: ChartState): readonly string[] {
  if (type !== 'parallel') return initial?.targets ?? [];
  return states.filter((child) => child.type !== 'history').map(({ id }) => id);
}

/** Expresses each delay as an event that the state sends on entry and cancels on exit. */
function delaysOf(state: ChartState, context: WriteContext) {
  const events = new Map(
    state.transitions
      .filter(({ trigger }) => trigger === 'after')
      .map((transition) => [context.events.nameOf(transition.type), transition.delay] as const),
  );
  return [...events].map(([event, delay]) => ({
    send: element('send', { id: event, event, ...delayAttributes(delay) })[0]!,
    cancel: element('cancel', { sendid: event })[0]!,
  }));
}

/** Returns the attributes for a delay. A named delay becomes a variable of the data model. */
function delayAttributes(delay: number | string | undefined): Attributes {
  return typeof delay === 'number' ? { delay: `${delay}ms` } : { delayexpr: delay };
}

/** Converts `raise` and `cancel` to SCXML elements, and other actions to `raftchart:action`. */
function actionElement(name: string): readonly string[] {
  const nameAttribute = { 'raftchart:name': name };
  const cancelledTimerId = parseCancel(name);
  if (cancelledTimerId !== undefined)
    return element('cancel', { sendid: scxmlId(cancelledTimerId), ...nameAttribute });
  const raisedEvent = parseRaise(name);
  if (raisedEvent === undefined) return element('raftchart:action', { name });
  const { event, delay, id } = raisedEvent;
  if (delay === undefined) return element('raise', { event, ...nameAttribute });
  const ms = /^(\d+) ms$/u.exec(delay)?.[1];
  const timeAttributes = delayAttributes(ms === undefined ? delay : Number(ms));
  return element('send', { id: id && scxmlId(id), event, ...timeAttributes, ...nameAttribute });
}

function scxmlIdList(targets: readonly string[], { ids }: WriteContext): string {
  return targets.map((id) => ids.get(id) ?? scxmlId(id)).join(' ');
}

/** Whether an output is a JSON value rather than the name of a function. */
function isJson(output: string | undefined): output is string {
  return output !== undefined && /^(?:["{[\d-]|true$|false$|null$)/u.test(output);
}

/** Escapes an attribute value. Line breaks become `&#10;`, or an XML parser would drop them. */
function attributeText(name: string, value: string): string {
  const lines = name === 'raftchart:description' ? descriptionLines(value) : [value];
  return lines.map(escapeXml).join('&#10;');
}

/** Formats an element with one tag per line. Undefined attributes are omitted. */
function element(
  tag: string,
  attributes: Attributes,
  childLines: readonly string[] = [],
): readonly string[] {
  const formatted = Object.entries(attributes).flatMap(([name, value]) =>
    value === undefined ? [] : ` ${name}="${attributeText(name, value)}"`,
  );
  const openingTag = `<${tag}${formatted.join('')}`;
  if (childLines.length === 0) return [`${openingTag}/>`];
  return [`${openingTag}>`, ...childLines.map((line) => `  ${line}`), `</${tag}>`];
}
