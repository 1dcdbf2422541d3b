/**
 * Names the logic of a machine's children. A stored child refers to its logic by this name, so that
 * any server, and any later version of the machine, can find it.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import {
  actionsOf,
  type BuiltInFunction,
  builtInActionTypes,
  implementationsOf,
  invokedSources,
} from '../../../machines/xstateInternals.js';

type LogicByName = ReadonlyMap<string, AnyActorLogic>;

const logicsByMachine = new WeakMap<AnyStateMachine, LogicByName>();

/** Returns a machine's child logic by name, from `setup` and inline `invoke` and `spawnChild`. */
export function childLogicsOf(machine: AnyStateMachine): LogicByName {
  let logics = logicsByMachine.get(machine);
  if (logics === undefined) logicsByMachine.set(machine, (logics = collectLogics(machine)));
  return logics;
}

export function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof (logic as Partial<AnyStateMachine> | undefined)?.resolveState === 'function';
}

function collectLogics(machine: AnyStateMachine): LogicByName {
  const { actors, actions } = implementationsOf(machine);
  const logics = new Map(Object.entries(actors));
  const addSpawned = (location: string, candidates: readonly unknown[]) => {
    const spawns = (candidates as readonly (BuiltInFunction | undefined)[]).filter(
      (action) => action?.type === builtInActionTypes.spawnChild && typeof action.src === 'object',
    );
    spawns.forEach((action, index) => logics.set(`xstate.spawn.${index}.${location}`, action!.src));
  };
  const visit = (node: AnyStateNode) => {
    invokedSources(node).forEach((source, index) => {
      if (typeof source !== 'string') logics.set(node.invoke[index]!.src as string, source);
    });
    addSpawned(node.id, actionsOf(node));
    for (const child of Object.values(node.states)) visit(child);
  };
  for (const [name, action] of Object.entries(actions)) addSpawned(`action ${name}`, [action]);
  visit(machine.root);
  return logics as LogicByName;
}
