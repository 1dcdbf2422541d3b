/**
 * Static validation of a machine before a cluster starts. It finds constructs that would differ
 * between servers or run once on each of them. Actions that appear only at run time
 * (`enqueueActions`) are rejected by `hostedMachine.ts`.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import {
  type BuiltInFunction,
  builtInActionTypes,
  implementationsOf,
  invokedSources,
  isBuiltInAction,
  isInline,
  isPromiseLogic,
  type TransitionDefinition,
  transitionsByEvent,
} from '../../../machines/xstateInternals.js';
import { type ActivityWork, activityFunctionOf } from '../activities/activity.js';
import { pack } from '../packing/pack.js';
import type { Finding } from './notReplicable.js';

const activityRemedy = 'invoke an activity(), or send an event from outside';
const emitRemedy = 'emit() an event, and run the side effect in a listener';

/** The built-in actions that cannot be replicated, each with a reason and a remedy. */
const forbiddenActions: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  [builtInActionTypes.sendTo]: ['an event to an actor would stay on one server', activityRemedy],
  [builtInActionTypes.spawnChild]: [
    'a child actor runs on every server, and is lost at a restart',
    activityRemedy,
  ],
  [builtInActionTypes.stopChild]: ['there are no child actors', 'remove it'],
  [builtInActionTypes.log]: ['every server would log it, and again at each replay', emitRemedy],
};

export function validateMachine(
  name: string,
  machine: AnyStateMachine,
  _effects?: 'leader',
): readonly Finding[] {
  return new MachineValidator(name, machine).findings;
}

class MachineValidator {
  readonly findings: Finding[] = [];
  readonly #machineName: string;
  readonly #implementations: ReturnType<typeof implementationsOf>;

  constructor(name: string, machine: AnyStateMachine) {
    this.#machineName = name;
    this.#implementations = implementationsOf(machine);
    this.#checkContext(machine);
    this.#checkInvocations(machine);
    this.#checkNode(machine.root);
  }

  #report(state: string, reason: string, remedy: string): void {
    this.findings.push({ machine: this.#machineName, state, reason, remedy });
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
    for (const { state, id, source, work, logic, isMissing, systemId } of invocationsOf(machine)) {
      const label = isInline(source) ? id : source;
      if (isMissing) this.#reportMissing(state, 'actor', label);
      else if (work === undefined) {
        const reason = `invokes ${label}, which would run on every server`;
        this.#report(state, reason, remedyFor(logic));
      }
      if (systemId === undefined) continue;
      const reason = `${label} has the systemId ${systemId}`;
      this.#report(state, reason, 'remove it: no actor can look it up');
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
    const { type, delay } = implementation as BuiltInFunction;
    if (!isBuiltInAction(implementation)) {
      const label = name ?? ((implementation as { name?: string }).name || 'an inline action');
      const reason = `action ${label} is a plain function: it would run on every server`;
      return this.#report(location, reason, emitRemedy);
    }
    const forbidden = forbiddenActions[String(type)];
    if (forbidden !== undefined) this.#report(location, ...forbidden);
    if (type === builtInActionTypes.raise && delay !== undefined) this.#checkDelay(location, delay);
  }

  #checkGuard(location: string, guard: unknown): void {
    const name = nameOf(guard);
    const implementation = name === undefined ? guard : this.#implementations.guards[name];
    if (implementation === undefined) return this.#reportMissing(location, 'guard', name!);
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

/** Suggests a replacement for an invoked actor that is not an activity. */
function remedyFor(logic: unknown): string {
  if (isPromiseLogic(logic)) return 'wrap it in activity(), which runs only on the leader';
  if (Object(logic).root !== undefined) {
    return 'replicate it as a machine of its own, and send it events from outside';
  }
  return 'use `after` for timers, and send external events with execute()';
}

export interface MachineInvocation {
  readonly state: string;
  readonly id: string;
  readonly source: string;
  /** The activity's function; undefined if the actor is not an activity. */
  readonly work: ActivityWork | undefined;
  readonly logic: unknown;
  readonly isMissing: boolean;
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
    const source = src as string;
    const nameOrLogic = invoked[index];
    const logic = typeof nameOrLogic === 'string' ? actors[nameOrLogic] : nameOrLogic;
    const isMissing = logic === undefined;
    const work = activityFunctionOf(logic);
    return { state: node.id, id, source, work, logic, isMissing, systemId };
  });
  const nestedInvocations = Object.values(node.states).flatMap((child) =>
    invocationsUnder(child, actors),
  );
  return [...ownInvocations, ...nestedInvocations];
}
