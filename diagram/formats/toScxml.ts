/**
 * Writes a statechart as W3C SCXML 1.0. Whatever SCXML cannot express (action names, descriptions,
 * tags, coverage) goes into the `raftchart` namespace, which other readers ignore. Guards are
 * variables of the ECMAScript data model.
 */
import { parseBuiltInEvent } from '../../machines/xstateInternals.js';
import { type Chart, type ChartState, type ChartTransition, statesOf } from '../chart.js';
import { descriptionLines, stateLines } from '../descriptions.js';
import { escapeXml, safeIdentifiers } from '../escaping.js';
import { type GuardCondition, parseCancel, parseRaise } from '../names.js';

type Attributes = Readonly<Record<string, string | undefined>>;

interface WriteContext {
  readonly chart: Chart;
  readonly ids: ReadonlyMap<string, string>;
}

/** Returns the SCXML text of a chart, with a final newline. */
export function toScxml(source: Chart): string {
  const chart = withoutInvokedMachines(source);
  const context = { chart, ids: scxmlIds(chart) };
  const isFramed = chart.type !== 'compound' || stateLines(chart).length > 0;
  const hasRootElement = isFramed || (chart.initial?.rules.length ?? 0) > 0;
  const attributes = {
    xmlns: 'http://www.w3.org/2005/07/scxml',
    'xmlns:raftchart': 'urn:raftchart:chart:1',
    version: '1.0',
    datamodel: 'ecmascript',
    name: chart.name,
    initial: scxmlIdList(hasRootElement ? [chart.id] : chart.initial!.targets, context),
  };
  const childLines = hasRootElement
    ? stateElement(chart, context)
    : chart.states.flatMap((state) => stateElement(state, context));
  const lines = [
    '<?xml version="1.0" encoding="UTF-8"?>',
    ...element('scxml', attributes, childLines),
  ];
  return `${lines.join('\n')}\n`;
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
    ...(type === 'compound' && !hasActions ? { initial: targets } : {}),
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
    ...state.transitions.flatMap((transition) => transitionElement(state, transition, context)),
    ...state.states.flatMap((child) => stateElement(child, context)),
    ...(state.type === 'final' && isJson(state.output)
      ? element('donedata', {}, element('content', { expr: state.output }))
      : []),
  ];
}

function transitionElement(
  state: ChartState,
  transition: ChartTransition,
  context: WriteContext,
): readonly string[] {
  const { guard, condition, targets, taken } = transition;
  const event = scxmlEvent(state, transition, context.ids);
  const cond = condition && scxmlCondition(condition, context.chart);
  const isSelfTransition = targets.every((target) => target === state.id);
  const attributes = {
    event,
    cond,
    // An internal transition gets no target, because SCXML would exit and re-enter a state that
    // targets itself.
    target: transition.isInternal ? undefined : scxmlIdList(targets, context),
    type: targetsDescendants(state, transition) ? 'internal' : undefined,
    'raftchart:event':
      event === undefined || event === transition.event ? undefined : transition.event,
    'raftchart:guard': cond === guard ? undefined : guard,
    'raftchart:target':
      transition.isInternal && targets.length > 0 ? scxmlIdList(targets, context) : undefined,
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

/** Expresses each delay as an event that the state sends on entry and cancels on exit. */
function delaysOf(state: ChartState, { ids }: WriteContext) {
  const events = new Map(
    state.transitions
      .filter(({ trigger }) => trigger === 'after')
      .map((transition) => [scxmlEvent(state, transition, ids)!, transition.delay] as const),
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

const invalidIdCharacters = /[^\p{L}\p{N}._-]/gu;

function scxmlIds(chart: Chart): ReadonlyMap<string, string> {
  return safeIdentifiers(chart, [], invalidIdCharacters);
}

/** Sanitizes the id of a timer or an invocation. */
function scxmlId(id: string): string {
  return id.replace(invalidIdCharacters, '_').replace(/^(?=\d)/, '_');
}

/** Returns a transition's SCXML event, if any. A delay is an event that the state sends itself. */
function scxmlEvent(
  state: ChartState,
  { trigger, type, event, delay }: ChartTransition,
  ids: ReadonlyMap<string, string>,
): string | undefined {
  const id = ids.get(state.id)!;
  switch (trigger) {
    case 'always':
      return undefined;
    case 'after':
      return `after.${String(delay).replace(invalidIdCharacters, '_')}.${id}`;
    case 'done':
      if (event === 'done') return `done.state.${id}`;
      return `done.invoke.${scxmlId(parseBuiltInEvent(type)!.about)}`;
    case 'error':
      return `error.invoke.${scxmlId(parseBuiltInEvent(type)!.about)}`;
    case 'snapshot':
      return `snapshot.invoke.${scxmlId(parseBuiltInEvent(type)!.about)}`;
    default:
      return type.replace(/\s/g, '_');
  }
}

/** Formats a condition as an ECMAScript expression, with a variable for each named guard. */
function scxmlCondition(condition: GuardCondition, chart: Chart): string {
  if ('name' in condition) return guardVariable(condition.name);
  if ('in' in condition) return `In('${resolveStateIn(condition.in, chart)}')`;
  if ('not' in condition) return `!${scxmlOperand(condition.not, chart)}`;
  const [operator, parts] =
    'or' in condition ? (['||', condition.or] as const) : (['&&', condition.and] as const);
  return parts.map((part) => scxmlOperand(part, chart)).join(` ${operator} `);
}

/** Converts a guard's name to a variable name, dropping its parameters. */
function guardVariable(name: string): string {
  const variable = name.replace(/(?<=.)\(.*$/su, '').replace(/[^\w$]/g, '_');
  return variable.replace(/^(?=\d)/, '_');
}

function scxmlOperand(part: GuardCondition, chart: Chart): string {
  const text = scxmlCondition(part, chart);
  return 'and' in part || 'or' in part ? `(${text})` : text;
}

/** Resolves the argument of `stateIn`: `#id` is absolute, anything else is relative to the root. */
function resolveStateIn(value: string, chart: Chart): string {
  const id = value.startsWith('#') ? value.slice(1) : `${chart.id}.${value}`;
  const target = statesOf(chart).find((state) => state.id === id);
  return scxmlIds(chart).get(target?.id ?? '') ?? scxmlId(value);
}
