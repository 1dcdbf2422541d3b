/**
 * Validates a machine statically, before a cluster starts. It finds constructs whose results would
 * differ between servers, or whose side effects would run on every server. Actions from
 * `enqueueActions` and logic that `spawn` starts are only known at run time, and are checked then.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import {
  creatorOf,
  type LinkDefinition,
  linkDefinitionOf,
} from '../../../../machines/xstate/replicatedParts.js';
import { isTooDeep, tooDeepText } from '../../../../machines/xstate/stateNodes.js';
import {
  type BuiltInFunction,
  builtInActionTypes,
  defaultInvokeId,
  implementationsOf,
  invokedSources,
  isBuiltInAction,
  isInline,
  isPromiseLogic,
  type TransitionDefinition,
  transitionsByEvent,
  writtenInvokeId,
} from '../../../../machines/xstate/xstateInternals.js';
import { childLogicsOf, inlinePlacesOf, isMachine } from '../../model/packing/childLogic.js';
import { pack } from '../../model/packing/pack.js';
import { isAsyncFunction } from '../../model/synchronous.js';
import { activityDefinitionOf } from '../activity.js';
import type { Finding } from './notReplicable.js';

export const effectsRemedy = "give replicate() the option effects: 'leader'";

const { sendTo, spawnChild, stopChild } = builtInActionTypes;
const childActionTypes = new Set<unknown>([sendTo, spawnChild, stopChild]);

/** Validates a machine and the machines that it invokes or spawns with `spawnChild`. */
export function validateMachine(
  name: string,
  machine: AnyStateMachine,
  effects?: 'leader',
): readonly Finding[] {
  if (!isMachine(Object(machine)))
    throw new TypeError(`${name} is not a machine: pass the result of createMachine`);
  return new MachineValidator({ name, effects, visited: new Set() }, machine).findings;
}

/** Returns the calls of `instance()` and `ask()` by a machine and by its nested machines. */
export function linksOf(root: AnyStateMachine): readonly LinkDefinition[] {
  const [machines, links] = [new Set([root]), [] as LinkDefinition[]];
  for (const machine of machines) {
    for (const logic of childLogicsOf(machine).values()) {
      const link = logic && linkDefinitionOf(logic);
      if (link) links.push(link);
      else if (isMachine(logic)) machines.add(logic);
    }
  }
  return links;
}

/** Finds the places in a machine and its children where only their order tells work apart. */
export function unnamedSiblingsIn(name: string, root: AnyStateMachine): readonly Finding[] {
  const [machines, findings] = [new Set([root]), [] as Finding[]];
  const report = (state: string, work: string, remedy: string): void => {
    const reason = `a deploy could not tell its ${work} apart`;
    findings.push({ machine: name, state, reason, remedy });
  };
  for (const machine of machines) {
    for (const logic of childLogicsOf(machine).values()) if (isMachine(logic)) machines.add(logic);
    const places = [...inlinePlacesOf(machine).values()]
      .filter(({ trigger, id, storedAs }) => trigger !== 'invoke' && !id && !storedAs)
      .map(({ state, trigger }) => `${state}, ${trigger}`);
    const remedy = 'give each a fixed `id` in a deploy of its own, or name its logic in setup()';
    for (const place of repeatedIn(places)) report(place, 'spawns of inline logic', remedy);
    const nodes: AnyStateNode[] = [machine.root];
    for (const node of nodes) {
      for (const child of Object.values<AnyStateNode>(node.states)) nodes.push(child);
      const unnamed = node.invoke.flatMap(({ src }, n) => {
        const logic = isInline(src) ? 'inline logic' : (src as string);
        return writtenInvokeId(node, n) === undefined
          ? { logic, id: defaultInvokeId(node.id, n) }
          : [];
      });
      for (const logic of repeatedIn(unnamed.map((it) => it.logic))) {
        const ids = unnamed.flatMap((it) => (it.logic === logic ? `id: '${it.id}'` : []));
        report(
          node.id,
          `invocations of ${logic}`,
          `give them, in their order, ${ids.join(' and ')}`,
        );
      }
    }
  }
  return findings;
}

function repeatedIn(texts: readonly string[]): ReadonlySet<string> {
  return new Set(texts.filter((text, n) => texts.indexOf(text) < n));
}

/** Finds the calls of `instance()` and `ask()` that name none of these machines. */
export function unknownLinksIn(
  name: string,
  root: AnyStateMachine,
  known: readonly string[],
): readonly Finding[] {
  const calls = linksOf(root)
    .filter(({ machine }) => !known.includes(machine))
    .map((link) => `${creatorOf(link)}('${link.machine}')`);
  return [...new Set(calls)].map((call) => ({
    machine: name,
    state: root.id,
    reason: `${call} names an unknown machine`,
    remedy: `pass it to replicate(), or use one of ${known.join(', ')}`,
  }));
}

/** Whether a machine uses a feature that requires version 4 of the step semantics. */
export function needsActorSystem(machine: AnyStateMachine): boolean {
  const options = { name: '', effects: undefined, visited: new Set<AnyStateMachine>() };
  return new MachineValidator(options, machine).needsActorSystem;
}

/** Classifies actor logic. Non-machine logic has side effects if it has a `start` function. */
export function logicKindOf(
  logic: AnyActorLogic,
): 'machine' | 'reducer' | 'activity' | 'effect' | 'link' {
  if (isMachine(logic)) return 'machine';
  if (activityDefinitionOf(logic) !== undefined) return 'activity';
  if (linkDefinitionOf(logic) !== undefined) return 'link';
  return logic.start === undefined ? 'reducer' : 'effect';
}

interface ValidatorOptions {
  readonly name: string;
  readonly effects: 'leader' | undefined;
  /** The machines validated so far. This ends the recursion if a machine invokes itself. */
  readonly visited: Set<AnyStateMachine>;
}

class MachineValidator {
  readonly findings: Finding[] = [];
  needsActorSystem = false;
  readonly #options: ValidatorOptions;
  readonly #implementations: ReturnType<typeof implementationsOf>;

  constructor(options: ValidatorOptions, machine: AnyStateMachine) {
    this.#options = options;
    options.visited.add(machine);
    this.#implementations = implementationsOf(machine);
    if (isTooDeep(machine.root)) {
      this.#report(machine.id, tooDeepText, 'move the inner states into a child machine');
      return;
    }
    this.#checkContext(machine);
    this.#checkInvocations(machine);
    this.#checkNode(machine.root);
  }

  #report(state: string, reason: string, remedy: string): void {
    this.findings.push({ machine: this.#options.name, state, reason, remedy });
  }

  #checkContext({ id, config }: AnyStateMachine): void {
    const context = config.context as unknown;
    if (typeof context === 'function' || context === undefined) return;
    try {
      pack(context, 'context');
    } catch (error) {
      const remedy = 'use JSON values, Map, Set, Date, Uint8Array or bigint';
      this.#report(id, (error as Error).message, remedy);
    }
  }

  #checkInvocations(machine: AnyStateMachine): void {
    for (const { state, id, source, logic, systemId } of invocationsOf(machine)) {
      this.needsActorSystem ||= activityDefinitionOf(logic) === undefined || systemId !== undefined;
      this.#checkChild(state, isInline(source) ? id : source, logic as AnyActorLogic | undefined);
    }
  }

  #checkChild(location: string, label: string, logic: AnyActorLogic | undefined): void {
    if (logic === undefined) return this.#reportMissing(location, 'actor', label);
    if (logicKindOf(logic) === 'effect' && this.#options.effects === undefined) {
      const remedy = isPromiseLogic(logic)
        ? `wrap it in activity(), or ${effectsRemedy}`
        : effectsRemedy;
      this.#report(location, `invokes ${label}, which would run on every server`, remedy);
    }
    if (!isMachine(logic) || this.#options.visited.has(logic)) return;
    for (const { state, reason, remedy } of new MachineValidator(this.#options, logic).findings) {
      this.#report(`${location}, child ${label}, ${state}`, reason, remedy);
    }
  }

  #checkNode(node: AnyStateNode): void {
    this.#checkActions(`${node.id}, entry`, node.entry);
    this.#checkActions(`${node.id}, exit`, node.exit);
    this.#checkActions(`${node.id}, initial`, node.initial?.actions ?? []);
    for (const [type, transitions] of this.#transitionsOf(node)) {
      for (const transition of transitions)
        this.#checkTransition(`${node.id}, on ${type}`, transition);
    }
    for (const transition of (node.always ?? []) as readonly TransitionDefinition[])
      this.#checkTransition(`${node.id}, always`, transition);
    for (const child of Object.values(node.states)) this.#checkNode(child);
  }

  #transitionsOf(node: AnyStateNode): ReadonlyMap<string, readonly TransitionDefinition[]> {
    try {
      return transitionsByEvent(node);
    } catch (error) {
      this.#report(node.id, (error as Error).message, 'target an existing state');
      return new Map();
    }
  }

  #checkTransition(location: string, { guard, actions, delay }: TransitionDefinition): void {
    if (delay !== undefined) this.#checkDelay(location, delay);
    if (guard !== undefined) this.#checkGuard(location, guard);
    this.#checkActions(location, actions);
  }

  #checkActions(location: string, actions: readonly unknown[]): void {
    for (const action of actions) this.#checkAction(location, action);
  }

  #checkAction(location: string, action: unknown): void {
    const name = nameOf(action);
    const implementation = name === undefined ? action : this.#implementations.actions[name];
    if (implementation === undefined) return this.#reportMissing(location, 'action', name!);
    const { type, delay, src } = implementation as BuiltInFunction;
    if (!isBuiltInAction(implementation)) {
      const label = name ?? ((implementation as { name?: string }).name || 'an inline action');
      const reason = `action ${label} is a plain function: it would run on every server`;
      return this.#checkSideEffect(location, reason);
    }
    if (type === builtInActionTypes.log) {
      this.#checkSideEffect(location, 'every server would log it, and again at each replay');
    }
    this.needsActorSystem ||= childActionTypes.has(type);
    if (delay !== undefined) this.#checkDelay(location, delay);
    if (type !== spawnChild) return;
    const isNamed = typeof src === 'string';
    const logic = isNamed ? this.#implementations.actors[src] : src;
    this.#checkChild(location, isNamed ? src : 'inline logic', logic as AnyActorLogic | undefined);
  }

  #checkSideEffect(location: string, reason: string): void {
    this.needsActorSystem = true;
    if (this.#options.effects !== undefined) return;
    this.#report(location, reason, `emit() an event for a listener, or ${effectsRemedy}`);
  }

  #checkGuard(location: string, guard: unknown): void {
    const name = nameOf(guard);
    const implementation = name === undefined ? guard : this.#implementations.guards[name];
    if (implementation === undefined) return this.#reportMissing(location, 'guard', name!);
    if (isAsyncFunction(implementation)) {
      const label = name === undefined ? 'a guard' : `guard ${name}`;
      const reason = `${label} is async, so it would always hold`;
      this.#report(
        location,
        reason,
        'make it synchronous, or invoke an activity() and guard its onDone',
      );
    }
    for (const part of (implementation as BuiltInFunction).guards ?? [])
      this.#checkGuard(location, part);
  }

  /** Checks that a named delay is defined. XState would treat an unknown name as no delay. */
  #checkDelay(location: string, delay: unknown): void {
    if (typeof delay !== 'string' || this.#implementations.delays[delay] !== undefined) return;
    this.#reportMissing(location, 'delay', delay);
  }

  #reportMissing(location: string, kind: string, name: string): void {
    const remedy = `define it in setup({ ${kind}s })`;
    this.#report(location, `${kind} ${name} has no implementation`, remedy);
  }
}

/** Returns the name of an action or guard reference, or undefined for an inline function. */
function nameOf(action: unknown): string | undefined {
  if (typeof action === 'string') return action;
  return typeof action === 'object' ? (action as { type: string }).type : undefined;
}

export interface MachineInvocation {
  readonly state: string;
  readonly id: string;
  readonly source: string;
  readonly logic: unknown;
  readonly systemId: string | undefined;
}

export function invocationsOf(machine: AnyStateMachine): readonly MachineInvocation[] {
  return invocationsUnder(machine.root, implementationsOf(machine).actors);
}

function invocationsUnder(
  node: AnyStateNode,
  actors: Readonly<Record<string, unknown>>,
): MachineInvocation[] {
  const invoked = invokedSources(node);
  const ownInvocations = node.invoke.map(({ id, src, systemId }, index): MachineInvocation => {
    const nameOrLogic = invoked[index];
    const logic = typeof nameOrLogic === 'string' ? actors[nameOrLogic] : nameOrLogic;
    return { state: node.id, id, source: src as string, logic, systemId };
  });
  const nestedInvocations = Object.values(node.states).flatMap((child) =>
    invocationsUnder(child, actors),
  );
  return [...ownInvocations, ...nestedInvocations];
}
