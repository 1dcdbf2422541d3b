/**
 * Static validation of a machine before a cluster starts. It finds constructs that would differ
 * between servers or run once on each of them. Actions that appear only at run time
 * (`enqueueActions`) are rejected by `hostedMachine.ts`.
 */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import {
  implementationsOf,
  isInline,
  isOwnAction,
  type Line,
  linesByEvent,
  type Made,
  ownActions,
} from '../../../machines/xstateInternals.js';
import { pack } from '../packing/pack.js';
import { invocationsOf } from './invocations.js';
import type { Finding } from './notReplicable.js';
import { remedyFor } from './remedyFor.js';

const elsewhere = 'invoke an activity(), or send an event from outside';
const emitInstead = 'emit() an event, and run the side effect in a listener';

/** The built-in actions that cannot be replicated, each with a reason and a remedy. */
const refused: Readonly<Record<string, readonly [reason: string, remedy: string]>> = {
  [ownActions.sendTo]: ['an event to an actor would stay on one server', elsewhere],
  [ownActions.spawnChild]: [
    'a child actor runs on every server, and is lost at a restart',
    elsewhere,
  ],
  [ownActions.stopChild]: ['there are no child actors', 'remove it'],
  [ownActions.log]: ['every server would log it, and again at each replay', emitInstead],
};

/** Returns all problems of `machine`, which is to be replicated as `name`. */
export function examine(name: string, machine: AnyStateMachine): readonly Finding[] {
  return new Examination(name, machine).findings;
}

class Examination {
  readonly findings: Finding[] = [];
  readonly #name: string;
  readonly #implementations: ReturnType<typeof implementationsOf>;

  constructor(name: string, machine: AnyStateMachine) {
    this.#name = name;
    this.#implementations = implementationsOf(machine);
    this.#context(machine);
    this.#invocations(machine);
    this.#node(machine.root);
  }

  #find(state: string, reason: string, remedy: string): void {
    this.findings.push({ machine: this.#name, state, reason, remedy });
  }

  #context({ id, config }: AnyStateMachine): void {
    const context = config.context as unknown;
    if (typeof context === 'function' || context === undefined) return;
    try {
      pack(context, 'context');
    } catch (error) {
      this.#find(
        id,
        (error as Error).message,
        'use JSON values, Map, Set, Date, Uint8Array or bigint',
      );
    }
  }

  #invocations(machine: AnyStateMachine): void {
    for (const { state, id, source, work, logic, ...rest } of invocationsOf(machine)) {
      const { isMissing, systemId } = rest;
      const what = isInline(source) ? id : source;
      if (isMissing) this.#missing(state, 'actor', what);
      else if (work === undefined) {
        const reason = `invokes ${what}, which would run on every server`;
        this.#find(state, reason, remedyFor(logic));
      }
      if (systemId === undefined) continue;
      this.#find(
        state,
        `${what} has the systemId ${systemId}`,
        'remove it: no actor can look it up',
      );
    }
  }

  #node(node: AnyStateNode): void {
    this.#actions(`${node.id}, entry`, node.entry);
    this.#actions(`${node.id}, exit`, node.exit);
    this.#actions(`${node.id}, initial`, node.initial?.actions ?? []);
    for (const [type, transitions] of this.#transitionsOf(node)) {
      for (const transition of transitions) this.#transition(`${node.id}, on ${type}`, transition);
    }
    for (const transition of (node.always ?? []) as readonly Line[])
      this.#transition(`${node.id}, always`, transition);
    for (const child of Object.values(node.states)) this.#node(child);
  }

  #transitionsOf(node: AnyStateNode): ReadonlyMap<string, readonly Line[]> {
    try {
      return linesByEvent(node);
    } catch (error) {
      this.#find(node.id, (error as Error).message, 'target an existing state');
      return new Map();
    }
  }

  #transition(where: string, { guard, actions, delay }: Line): void {
    if (delay !== undefined) this.#delay(where, delay);
    if (guard !== undefined) this.#guard(where, guard);
    this.#actions(where, actions);
  }

  #actions(where: string, actions: readonly unknown[]): void {
    for (const action of actions) this.#action(where, action);
  }

  #action(where: string, action: unknown): void {
    const named = nameOf(action);
    const known = named === undefined ? action : this.#implementations.actions[named];
    if (known === undefined) return this.#missing(where, 'action', named!);
    const { type, delay } = known as Made;
    if (!isOwnAction(known)) {
      const called = named ?? ((known as { name?: string }).name || 'an inline action');
      const reason = `action ${called} is a plain function: it would run on every server`;
      return this.#find(where, reason, emitInstead);
    }
    const refusal = refused[String(type)];
    if (refusal !== undefined) this.#find(where, ...refusal);
    if (type === ownActions.raise && delay !== undefined) this.#delay(where, delay);
  }

  #guard(where: string, guard: unknown): void {
    const named = nameOf(guard);
    const known = named === undefined ? guard : this.#implementations.guards[named];
    if (known === undefined) return this.#missing(where, 'guard', named!);
    for (const part of (known as Made).guards ?? []) this.#guard(where, part);
  }

  /** XState treats an unknown named delay as no delay. */
  #delay(where: string, delay: unknown): void {
    if (typeof delay !== 'string' || this.#implementations.delays[delay] !== undefined) return;
    this.#missing(where, 'delay', delay);
  }

  #missing(where: string, kind: string, name: string): void {
    this.#find(where, `${kind} ${name} has no implementation`, `define it in setup({ ${kind}s })`);
  }
}

/** Returns the name of an action or guard reference, or undefined for an inline function. */
function nameOf(action: unknown): string | undefined {
  if (typeof action === 'string') return action;
  return typeof action === 'object' ? (action as { type: string }).type : undefined;
}
