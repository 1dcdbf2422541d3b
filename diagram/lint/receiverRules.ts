/** The lint rules about events that a machine or its child sends, and that nothing can receive. */
import type { AnyStateMachine } from 'xstate';
import { listOf } from '../../machines/basics/arrays.js';
import { linkDefinitionOf } from '../../machines/xstate/replicatedParts.js';
import {
  type BuiltInFunction,
  builtInActionTypes,
  isCallbackLogic,
  isPromiseLogic,
} from '../../machines/xstate/xstateInternals.js';
import { type ChartState, chartOf, statesOf } from '../chart.js';
import { returnedEventType, sourceOf } from '../functionSource.js';
import { matchesEvent } from './chartGraph.js';
import { fieldsOf, type LintContext, referencedName, suggestion, type Use } from './lintContext.js';

/** Matches the start of a call that spawns an actor, up to any of its options. */
const spawnCall = String.raw`\bspawn(?:Child)?\s*[(<][^]{0,600}?`;
const spawnWithComputedId = new RegExp(String.raw`${spawnCall}\bid\s*(?:[,}]|:\s*[^\s'"])`, 'u');
/** Matches a function that destructures its argument, and leaves out the event. */
const omitsEvent = /^[\w\s]*\(\s*\{(?:(?!\bevent\b|\.{3})[^()])*\}\s*\)/u;
/** Matches a function that returns a function, and captures the first parameter of that one. */
const callbackService = /^[^=]*=> ?(?:async )?\(?([\w$]+)(?:[,:][^()]*)?\)? ?=>/u;

export function checkReceivers(context: LintContext): void {
  for (const use of context.graph.states.flatMap((state) => context.actionsOf(state))) {
    const action = context.resolve('actions', use.value);
    if (action?.type === builtInActionTypes.raise) checkRaise(context, use, action);
    if (action?.type === builtInActionTypes.sendTo) checkSend(context, use, action);
  }
  for (const state of context.graph.reachable())
    for (const index of state.invokes.keys()) checkChildEvents(context, state, index);
}

function eventTypeOf({ written }: LintContext, { event }: BuiltInFunction): string | undefined {
  const type = typeof event === 'function' ? returnedEventType(event) : referencedName(event);
  return written.isUnknown(type) ? undefined : type;
}

function descriptorsOf(states: readonly ChartState[]): readonly string[] {
  return states.flatMap(({ transitions }) => transitions.map(({ type }) => type));
}

function handles(states: readonly ChartState[], type: string): boolean {
  return descriptorsOf(states).some((descriptor) => matchesEvent(descriptor, type));
}

function checkRaise(context: LintContext, use: Use, action: BuiltInFunction): void {
  const { states } = context.graph;
  const type = eventTypeOf(context, action);
  if (
    type === undefined ||
    (context.written.version !== 5 && /\bautoForward\b/u.test(context.written.source))
  )
    return;
  const listeners = action.delay === undefined ? statesAfter(context, use) : states;
  if (listeners.some((state) => seesEveryEvent(context, state))) return;
  if (!handles(states, type))
    context.report(
      'no-receiver',
      use,
      `no state handles the raised event ${type}${suggestion(type, descriptorsOf(states))}`,
    );
  else if (!handles(listeners, type))
    context.report('no-receiver', use, `${type} is raised when no state that handles it is active`);
}

/** Whether an `always` transition of a state may react to an event that has no transition. */
function seesEveryEvent(context: LintContext, state: ChartState): boolean {
  const seen = new Set<unknown>();
  const mayReadEvent = (guard: unknown): boolean => {
    if (guard === undefined || seen.has(guard)) return false;
    seen.add(guard);
    const code = context.resolve('guards', guard);
    if (typeof code !== 'function' || fieldsOf(guard)['params'] !== undefined) return true;
    const { guards, stateValue } = code as BuiltInFunction;
    return (
      guards?.some(mayReadEvent) ?? (stateValue === undefined && !omitsEvent.test(sourceOf(code)))
    );
  };
  const { always = [] } = context.nodeOf(state);
  return always.some(({ guard, target }) => target === undefined || mayReadEvent(guard));
}

/** Returns the states that may be active when an event that an action has raised is processed. */
function statesAfter(
  context: LintContext,
  { state, transition, keys }: Use,
): readonly ChartState[] {
  const { graph } = context;
  const targets = transition?.targets.map((id) => graph.lineageOf(id)[0]!) ?? [];
  const around = (others: readonly ChartState[]) =>
    graph.states.filter((item) => others.some((other) => graph.coincides(item, other)));
  const active = around(targets.length > 0 ? targets : [state]);
  const involved = around([state, ...targets]);
  const mayRaise = ({ value }: Use): boolean => {
    const action = context.resolve('actions', value);
    const types: readonly unknown[] = [builtInActionTypes.raise, builtInActionTypes.enqueueActions];
    return typeof action !== 'function' || types.includes((action as BuiltInFunction).type);
  };
  // Another raised event, or a transition that needs no event, may change the state first.
  const hasRival =
    graph.states.flatMap((item) => context.actionsOf(item)).filter(mayRaise).length > 1;
  const mayMove = involved.some(
    (item) =>
      item.transitions[0]?.trigger === 'always' ||
      (['final', 'history'].includes(item.type) && !graph.endsMachine(item)),
  );
  return keys?.[0] === 'exit' || hasRival || mayMove ? graph.states : active;
}

function checkSend(context: LintContext, use: Use, action: BuiltInFunction): void {
  const { graph, written } = context;
  if (typeof action.to !== 'string' || /^#_(?:parent|internal)$/u.test(action.to)) return;
  const id = action.to.replace(/^#_/u, '');
  const ids = graph.states.flatMap(({ invokes }) => invokes.map((item) => item.id));
  const maySpawn = written.version === 5 ? spawnWithComputedId : /\bspawn\b/u;
  if ([id, ...ids].some(written.isUnknown) || maySpawn.test(written.source)) return;
  const spawned = new RegExp(
    String.raw`${spawnCall}(?:\bid:|\bname:|,)\s*['"]${RegExp.escape(id)}['"]`,
    'u',
  );
  const report = (message: string) => context.report('no-receiver', use, message, [spawned]);
  const invokers = graph.states.filter(({ invokes }) =>
    invokes.some((item) => item.id === id || (written.version !== 5 && item.actor === id)),
  );
  if (invokers.length === 0)
    return report(`no invoked or spawned actor has the id ${id}${suggestion(id, ids)}`);
  // XState 5 runs a transition's actions after it has stopped the actors of the states it exits.
  const targets = use.transition?.targets.map((target) => graph.lineageOf(target)[0]!) ?? [];
  const isRunning = (invoker: ChartState) =>
    [use.state, ...targets].every((state) => graph.coincides(invoker, state));
  const names = invokers.map((state) => context.nameOf(state)).join(', ');
  if (written.version === 5 && !invokers.some(isRunning))
    return report(`${id} is not running here; it runs only in ${names}`);
  const type = eventTypeOf(context, action);
  if (type !== undefined && !invokers.some((state) => mayReceive(context.logicOf(state, id), type)))
    report(`the actor ${id} does not handle ${type}`);
}

/** Reports the events of an invoked actor that no state handles while the actor runs. */
function checkChildEvents(context: LintContext, state: ChartState, index: number): void {
  const { graph, written } = context;
  const { id, actor } = state.invokes[index]!;
  // The actor of a state that is left at once sends nothing.
  if (graph.isTransient(state)) return;
  const child = context.childOf(state, id);
  const logic = context.logicOf(state, id);
  // The code of a callback does not show in which of its invoking states it sends an event.
  const invokers = child
    ? [state]
    : graph.states.filter((other) =>
        other.invokes.some((item) => context.logicOf(other, item.id) === logic),
      );
  const listeners = graph.states.filter((item) =>
    invokers.some((invoker) => graph.coincides(invoker, item)),
  );
  const forwards = (item: ChartState) =>
    listOf(fieldsOf(context.configOf(item))['invoke']).some(
      (invocation) => written.version !== 5 && fieldsOf(invocation)['autoForward'],
    );
  if (listeners.some((item) => seesEveryEvent(context, item) || forwards(item))) return;
  const sent = child ? eventsForParent(child) : eventsOfCallback(logic);
  const awaited = state.transitions
    .filter(({ trigger, type }) => trigger === 'event' && !type.endsWith('*') && !sent.has(type))
    .map(({ type }) => type);
  const remedy =
    new Set(awaited).size === 1
      ? `it waits for ${awaited[0]}, so rename one of the two or add a transition`
      : 'add a transition, which may be empty';
  for (const [type, sender] of sent) {
    if (handles(listeners, type)) continue;
    const place = sender && ` in ${sender}`;
    context.report(
      'ignored-child-event',
      { state, keys: ['invoke', index] },
      `${actor} sends ${type}${place}, but the state cannot receive it; ${remedy}`,
    );
  }
}

/** Returns the known event types that a machine sends its parent, each with a sending state. */
function eventsForParent(context: LintContext): ReadonlyMap<string, string> {
  const senders = new Map<string, string>();
  for (const use of [...context.graph.reachable()].flatMap((state) => context.actionsOf(state))) {
    const action = context.resolve('actions', use.value);
    const isSend = action?.type === builtInActionTypes.sendTo && action.to === '#_parent';
    const types = isSend
      ? [eventTypeOf(context, action) ?? []].flat()
      : eventsPassedTo('sendParent', action?.collect);
    for (const type of types) if (!senders.has(type)) senders.set(type, context.nameOf(use.state));
  }
  return senders;
}

/** A service of XState 4 returns its callback, whose first parameter sends to the parent. */
function eventsOfCallback(logic: unknown): ReadonlyMap<string, string> {
  const isService = typeof logic === 'function';
  const [, name = 'sendBack'] = (isService && callbackService.exec(sourceOf(logic))) || [];
  const code = isService ? logic : isCallbackLogic(logic) && fieldsOf(logic)['config'];
  return new Map(eventsPassedTo(name, code).map((type) => [type, '']));
}

/** Returns the literal event types in the calls that `code` makes of a function. */
function eventsPassedTo(name: string, code: unknown): readonly string[] {
  if (typeof code !== 'function') return [];
  const callee = String.raw`(?<![\w$.])(?:enqueue\.)?${RegExp.escape(name)}`;
  const event = String.raw`(?:\{ ?type: ?)?(['"])([^'"\\]+)\1 ?[,})]`;
  const call = new RegExp(String.raw`${callee}\( ?${event}`, 'gu');
  return [...sourceOf(code).matchAll(call)].map((match) => match[2]!);
}

function mayReceive(logic: unknown, type: string): boolean {
  const link = linkDefinitionOf(logic);
  if (link !== undefined) return link.question === undefined;
  if (!('root' in fieldsOf(logic))) return !isPromiseLogic(logic);
  const states = statesOf(chartOf(logic as AnyStateMachine));
  // An eventless transition sees every event, and can forward it.
  return handles(states, type) || handles(states, '');
}
