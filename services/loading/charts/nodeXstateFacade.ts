/**
 * What an application's module gets when it imports `xstate`: this package's XState 5, with the
 * names of XState 4 added. It checks each configuration for placeholders.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as xstate from 'xstate';
import {
  implementationsOf,
  majorVersionOf,
  removeInitialState,
} from '../../../machines/xstateInternals.js';
import { checkedConfig, versionsText, withNames } from './checkedConfig.js';
import { unlessRestricted } from './nodeRestriction.js';
import { isPlaceholder, placeholder, withoutMarks } from './placeholder.js';
import { recordOriginal } from './sourceLocations.js';
import { fromXstate4, looksLikeXstate4 } from './xstate4.js';

type Values = Readonly<Record<string, unknown>>;

/** The reason of a placeholder that stands for a rejected machine starts with this text. */
export const rejectionPrefix = 'a machine was rejected: ';

/** Creates a machine from a configuration of XState 4 or 5. Throws if the chart is not known. */
export function machineOf(
  config: unknown,
  implementations: Values = {},
  version = 5,
): xstate.AnyStateMachine {
  if (version > 5) throw new Error(`it is written for XState ${version}; ${versionsText}`);
  const checked = checkedConfig(config);
  const converted = version < 5 || looksLikeXstate4(checked) ? fromXstate4(checked) : checked;
  const actors = Object.entries(implementations['actors'] ?? implementations['services'] ?? {});
  const { context } = (config ?? {}) as Values;
  const machine = xstate.createMachine({ ...converted, context } as never, {
    ...implementations,
    // An empty object stands for logic of an unknown kind.
    actors: Object.fromEntries(
      actors.map(([name, logic]) => [name, isPlaceholder(logic) ? {} : logic]),
    ),
  });
  recordOriginal(machine.config, config);
  const visit = (node: xstate.AnyStateNode): void => {
    // XState checks an initial state only when it is first read.
    if (node.initial && 'lacksInitial' in node.config) removeInitialState(node);
    for (const child of Object.values(node.states)) visit(child);
  };
  visit(machine.root);
  return Object.defineProperties(machine, {
    withContext: { value: () => machine },
    withConfig: { value: () => machine },
  });
}

/** Returns a machine that the facade did not create, translated if it was written for XState 4. */
export function adoptedMachine(
  machine: xstate.AnyStateMachine,
  file: string,
): xstate.AnyStateMachine {
  const version = majorVersionOf(machine) > 5 ? 6 : xstateVersionAt(path.dirname(file));
  return machineOf(machine.config, implementationsOf(machine), version);
}

export function xstateFacade(importer: string): Values {
  const ownVersion = xstateVersionAt(path.dirname(importer));
  const create = (config: unknown, implementations?: Values, version = ownVersion): unknown => {
    try {
      return machineOf(config, implementations, version);
    } catch (error) {
      const message = withoutMarks((error as Error).message).replaceAll(/\s+/gu, ' ');
      return placeholder('a machine', rejectionPrefix + message);
    }
  };
  const setup = (implementations: Values = {}): Values => ({
    ...xstate.setup({}),
    createMachine: (config: unknown) => create(config, implementations, Math.max(5, ownVersion)),
    extend: (more: Values) => setup(merged(implementations, more)),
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
    Machine: (config: unknown, implementations?: Values) => create(config, implementations, 4),
    createModel: (initialContext: unknown) => ({
      initialContext,
      events: placeholder('events', 'the event creators of a model do not run for a diagram'),
      assign: actions.assign,
      reset: () => 'reset',
      createMachine: (config: unknown, options?: Values) => create(config, options, 4),
    }),
    createActor,
    interpret: createActor,
  };
}

function merged(implementations: Values, more: Values): Values {
  const kinds = ['actions', 'actors', 'delays', 'guards'];
  return Object.fromEntries(
    kinds.map((kind) => [
      kind,
      { ...(implementations[kind] as Values), ...(more[kind] as Values) },
    ]),
  );
}

/** Returns the major version of XState that the nearest project asks for, or has installed. */
function xstateVersionAt(folder: string): number {
  const numberIn = (name: string, pattern: RegExp) => {
    const file = path.join(folder, name);
    return existsSync(file) ? pattern.exec(readFileSync(file, 'utf8'))?.[1] : undefined;
  };
  const major =
    numberIn('package.json', /"xstate"\s*:\s*"[\^~=]?(\d+)[^"|]*"/u) ??
    numberIn('node_modules/xstate/package.json', /"version"\s*:\s*"(\d+)/u);
  if (major !== undefined) return Number(major);
  return path.dirname(folder) === folder ? 5 : xstateVersionAt(path.dirname(folder));
}
