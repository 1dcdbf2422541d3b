/**
 * What an application's module gets when it imports `xstate`: this package's XState 5, with the
 * names of XState 4 added. It checks each configuration for placeholders.
 */

import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import * as xstate from 'xstate';
import { stepsWithoutLoops } from '../../machines/xstate/loopDetector.js';
import {
  implementationsOf,
  majorVersionOf,
  removeInitialState,
} from '../../machines/xstate/xstateInternals.js';
import { checkedConfig, versionsText, withNames } from './checkedConfig.js';
import { unlessRestricted } from './nodeRestriction.js';
import { isPlaceholder, placeholder, unknownIn, withoutMarks } from './placeholder.js';
import { originalOf, recordOriginal } from './sourceLocations.js';
import { apparentVersion, fromXstate4 } from './xstate4.js';

type Values = Readonly<Record<string, unknown>>;

/** The reason of a placeholder that stands for a rejected machine starts with this text. */
export const rejectionPrefix = 'a machine was rejected: ';

/** Names that XState 4 does not export. */
const xstate5Names =
  /^(?:setup|createActor|from[A-Z]\w+|enqueueActions|spawnChild|stateIn|and|or|not)$/u;

/**
 * Creates the machine that a version of XState would run. Without a version, the configuration's
 * keys decide. Throws if the chart is not known.
 */
export function machineOf(
  config: unknown,
  implementations: Values = {},
  knownVersion?: number,
): xstate.AnyStateMachine {
  if (knownVersion !== undefined && knownVersion > 5)
    throw new Error(`it is written for XState ${knownVersion}; ${versionsText}`);
  const checked = checkedConfig(config);
  const version = knownVersion ?? apparentVersion(checked);
  const converted = version === 4 ? fromXstate4(checked) : checked;
  const services = version === 5 ? undefined : implementations['services'];
  const actors = Object.entries(implementations['actors'] ?? services ?? {});
  const { context } = (config ?? {}) as Values;
  const machine = xstate.createMachine({ ...converted, context } as never, {
    ...implementations,
    // An empty object stands for logic of an unknown kind.
    actors: Object.fromEntries(
      actors.map(([name, logic]) => [name, isPlaceholder(logic) ? {} : logic]),
    ),
  });
  const removedCalls: string[] = [];
  recordOriginal(machine.config, { config, implementations, version, removedCalls });
  const visit = (node: xstate.AnyStateNode): void => {
    // XState checks an initial state only when it is first read.
    if (node.initial && 'lacksInitial' in node.config) removeInitialState(node);
    for (const child of Object.values(node.states)) visit(child);
  };
  visit(machine.root);
  for (const name of ['withContext', 'withConfig']) {
    const value = () => {
      if (version === 5) removedCalls.push(name);
      return machine;
    };
    Object.defineProperty(machine, name, { value });
  }
  // The module may take steps while it loads.
  return Object.assign(machine, stepsWithoutLoops(machine));
}

/** Returns a machine that the facade did not create, translated if it was written for XState 4. */
export function adoptedMachine(
  machine: xstate.AnyStateMachine,
  file: string,
): xstate.AnyStateMachine {
  const version = majorVersionOf(machine) > 5 ? 6 : (xstateVersionAt(path.dirname(file)) ?? 5);
  return machineOf(machine.config, implementationsOf(machine), version);
}

/** `importedNames` reveal the version if the project does not name one. */
export function xstateFacade(importer: string, importedNames: readonly string[]): Values {
  const ownVersion =
    xstateVersionAt(path.dirname(importer)) ??
    (importedNames.some((name) => xstate5Names.test(name)) ? 5 : undefined);
  const create = (config: unknown, implementations?: Values, version = ownVersion): unknown => {
    try {
      return machineOf(config, implementations, version);
    } catch (error) {
      const message = withoutMarks((error as Error).message).replaceAll(/\s+/gu, ' ');
      return placeholder('a machine', rejectionPrefix + message);
    }
  };
  const createWithXstate4 = (name: string) => (config: unknown, implementations?: Values) => {
    const machine = create(config, implementations, 4) as xstate.AnyStateMachine;
    if (ownVersion === 5) originalOf(machine.config)?.removedCalls.push(name);
    return machine;
  };
  const setup = (implementations: Values = {}): Values => ({
    ...xstate.setup({}),
    createMachine: (config: unknown) =>
      create(config, implementations, Math.max(5, ownVersion ?? 5)),
    extend: (more: Values) => setup(merged(implementations, more)),
  });
  const withNamedArguments = (creator: unknown) => (a: unknown, b: unknown) =>
    (creator as (a: unknown, b: unknown) => unknown)(withNames(a), withNames(b));
  const event = (value: unknown) =>
    typeof value === 'string' && ownVersion !== 5 ? { type: value } : value;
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
    ...(ownVersion === 5 && { send: removedCreator('send') }),
    log: xstate.log,
    cancel: xstate.cancel,
    ...Object.fromEntries(
      ['pure', 'choose', 'respond', 'escalate', 'sendUpdate'].map((type) => [
        type,
        removedCreator(type),
      ]),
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
    Machine: createWithXstate4('Machine'),
    createModel: (initialContext: unknown, creators: Values = {}) => ({
      initialContext,
      events: modelCreators(creators['events']),
      actions: modelCreators(creators['actions']),
      assign: actions.assign,
      reset: removedCreator('reset'),
      createMachine: createWithXstate4('createModel'),
    }),
    createActor,
    interpret: createActor,
  };
}

/** Returns an action creator that only XState 4 has. Its action is drawn by the creator's name. */
function removedCreator(type: string): () => Values {
  return () => ({ type, removedCreator: type });
}

/** Returns the event or action creators of an XState 4 model. A chart needs only their types. */
function modelCreators(creators: unknown): unknown {
  const types = Object.keys(creators ?? {});
  const unknown = types.map(unknownIn).find(Boolean);
  if (unknown !== undefined) return placeholder(unknown.name, unknown.reason);
  return Object.fromEntries(types.map((type) => [type, () => ({ type })]));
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

/** Returns the major version of XState that the nearest project has installed, or asks for. */
export function xstateVersionAt(folder: string): number | undefined {
  const numberIn = (name: string, pattern: RegExp) => {
    const file = path.join(folder, name);
    return existsSync(file) ? pattern.exec(readFileSync(file, 'utf8'))?.[1] : undefined;
  };
  const major =
    numberIn('node_modules/xstate/package.json', /"version"\s*:\s*"(\d+)/u) ??
    numberIn('package.json', /"xstate"\s*:\s*"[\^~=]?(\d+)[^"|]*"/u);
  if (major !== undefined) return Math.max(4, Number(major));
  return path.dirname(folder) === folder ? undefined : xstateVersionAt(path.dirname(folder));
}
