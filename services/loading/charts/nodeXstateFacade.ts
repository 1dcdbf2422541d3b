/**
 * What an application's module gets when it imports `xstate`: this package's XState 5, with the
 * names of XState 4 added. It checks each configuration for placeholders.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as xstate from 'xstate';
import { implementationsOf } from '../../../machines/xstateInternals.js';
import { checkedConfig, withNames } from './checkedConfig.js';
import { unlessRestricted } from './nodeRestriction.js';
import { isPlaceholder, placeholder, withoutMarks } from './placeholder.js';
import { fromXstate4, looksLikeXstate4 } from './xstate4.js';

type Values = Readonly<Record<string, unknown>>;

/** The reason of a placeholder that stands for a rejected machine starts with this text. */
export const rejectionPrefix = 'a machine was rejected: ';

/** Creates a machine from a configuration of XState 4 or 5. Throws if the chart is not known. */
export function machineOf(
  config: unknown,
  implementations: Values = {},
  isVersion4 = false,
): xstate.AnyStateMachine {
  const checked = checkedConfig(config);
  const converted = isVersion4 || looksLikeXstate4(checked) ? fromXstate4(checked) : checked;
  const actors = Object.entries(implementations['actors'] ?? implementations['services'] ?? {});
  const { context } = (config ?? {}) as Values;
  const machine = xstate.createMachine({ ...converted, context } as never, {
    ...implementations,
    actors: Object.fromEntries(actors.filter(([, logic]) => !isPlaceholder(logic))),
  });
  // XState checks the initial states only when it first needs them.
  const visit = (node: xstate.AnyStateNode): unknown => [
    node.initial,
    Object.values(node.states).map(visit),
  ];
  visit(machine.root);
  const itself = { value: () => machine };
  return Object.defineProperties(machine, { withConfig: itself, withContext: itself });
}

/** Returns a machine that the facade did not create, translated if it was written for XState 4. */
export function adoptedMachine(
  machine: xstate.AnyStateMachine,
  file: string,
): xstate.AnyStateMachine {
  const isVersion4 = usesXstate4(path.dirname(file));
  return machineOf(machine.config, implementationsOf(machine), isVersion4);
}

export function xstateFacade(importer: string): Values {
  const isVersion4 = usesXstate4(path.dirname(importer));
  const create = (config: unknown, implementations?: Values, isOld = isVersion4): unknown => {
    try {
      return machineOf(config, implementations, isOld);
    } catch (error) {
      const message = withoutMarks((error as Error).message).replaceAll(/\s+/gu, ' ');
      return placeholder('a machine', rejectionPrefix + message);
    }
  };
  const setup = (implementations: Values = {}): Values => ({
    ...xstate.setup({}),
    createMachine: (config: unknown) => create(config, implementations, false),
    extend: () => setup(implementations),
  });
  const withNamedArguments = (creator: unknown) => (a: unknown, b: unknown) =>
    (creator as (a: unknown, b: unknown) => unknown)(withNames(a), withNames(b));
  const event = (value: unknown) => (typeof value === 'string' ? { type: value } : value);
  const sendTo = (to: unknown, sent: unknown, options?: unknown) =>
    xstate.sendTo(withNames(to) as never, event(sent) as never, options as never);
  const raise = (sent: unknown, options?: unknown) =>
    xstate.raise(event(sent) as never, options as never);
  const actions = {
    assign: (assignment: never) => xstate.assign(isPlaceholder(assignment) ? {} : assignment),
    raise,
    sendTo,
    sendParent: (sent: unknown, options?: unknown) => sendTo('#_parent', sent, options),
    send: (sent: unknown, options?: Values) =>
      options?.['to'] === undefined ? raise(sent, options) : sendTo(options['to'], sent, options),
    log: xstate.log,
    cancel: xstate.cancel,
    ...Object.fromEntries(
      ['pure', 'choose', 'respond', 'escalate', 'sendUpdate'].map((type) => [type, () => type]),
    ),
  };
  const createActor = unlessRestricted(xstate.createActor, 'starting an actor');
  return {
    ...xstate,
    ...actions,
    actions: { ...xstate, ...actions, stop: xstate.stopChild },
    and: withNamedArguments(xstate.and),
    or: withNamedArguments(xstate.or),
    not: withNamedArguments(xstate.not),
    stateIn: withNamedArguments(xstate.stateIn),
    setup,
    createMachine: (config: unknown, implementations?: Values) => create(config, implementations),
    Machine: (config: unknown, implementations?: Values) => create(config, implementations, true),
    createModel: (initialContext: unknown) => ({
      initialContext,
      events: placeholder('events', 'the event creators of a model do not run for a diagram'),
      assign: actions.assign,
      reset: () => 'reset',
      createMachine: (config: unknown, options?: Values) => create(config, options, true),
    }),
    createActor,
    interpret: createActor,
  };
}

/** Whether the nearest package.json that depends on XState asks for version 4. */
function usesXstate4(folder: string): boolean {
  const file = path.join(folder, 'package.json');
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const [, major] = /"xstate"\s*:\s*"[\^~=]?(\d+)/u.exec(text) ?? [];
  if (major !== undefined) return major === '4';
  return path.dirname(folder) !== folder && usesXstate4(path.dirname(folder));
}
