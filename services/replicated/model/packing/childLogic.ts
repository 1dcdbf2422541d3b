/**
 * Names the logic of a machine's children. A stored child refers to its logic by this name, so that
 * any server can find it. The name of inline logic holds for one chart; a deploy renames it.
 */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import {
  actionsByTrigger,
  type BuiltInFunction,
  builtInActionTypes,
  defaultInvokeId,
  implementationsOf,
  invokedSources,
} from '../../../../machines/xstate/xstateInternals.js';

type LogicByName = ReadonlyMap<string, AnyActorLogic>;

/** Where a chart invokes or spawns inline logic. */
export interface InlinePlace {
  /** The id of a state, or `action` and the name of an action. */
  readonly state: string;
  /** `invoke`, or what runs the `spawnChild`. */
  readonly trigger: string;
  /** The child's id, if the chart gives a fixed one. */
  readonly id?: string;
  /** If an earlier place has the very same logic, its `src`, which the child stores. */
  readonly storedAs?: string;
}

interface Children {
  readonly logics: LogicByName;
  readonly places: ReadonlyMap<string, InlinePlace>;
  /** What the chart gives to each piece of inline logic, and does with its outcome. */
  readonly uses: ReadonlyMap<string, unknown>;
}

const childrenByMachine = new WeakMap<AnyStateMachine, Children>();

/** Returns a machine's child logic by name, from `setup` and inline `invoke` and `spawnChild`. */
export function childLogicsOf(machine: AnyStateMachine): LogicByName {
  return childrenOf(machine).logics;
}

export function inlinePlacesOf(machine: AnyStateMachine): Children['places'] {
  return childrenOf(machine).places;
}

export function inlineUsesOf(machine: AnyStateMachine): Children['uses'] {
  return childrenOf(machine).uses;
}

function childrenOf(machine: AnyStateMachine): Children {
  let children = childrenByMachine.get(machine);
  if (children === undefined) childrenByMachine.set(machine, (children = collectLogics(machine)));
  return children;
}

export function isMachine(logic: unknown): logic is AnyStateMachine {
  return typeof (logic as Partial<AnyStateMachine> | undefined)?.resolveState === 'function';
}

function collectLogics(machine: AnyStateMachine): Children {
  const { actors, actions } = implementationsOf(machine);
  const logics = new Map(Object.entries(actors));
  const places = new Map<string, InlinePlace>();
  const uses = new Map<string, unknown>();
  const addSpawned = (state: string, lists: ReturnType<typeof actionsByTrigger>): void => {
    let index = 0;
    for (const [trigger, list] of lists) {
      for (const action of list as readonly (BuiltInFunction | undefined)[]) {
        if (action?.type !== builtInActionTypes.spawnChild || typeof action.src !== 'object')
          continue;
        const [src, id] = [
          `xstate.spawn.${index++}.${state}`,
          Reflect.get(action, 'id') as unknown,
        ];
        const storedAs = [...places.keys()].find((other) => logics.get(other) === action.src);
        logics.set(src, action.src);
        uses.set(src, [Reflect.get(action, 'input'), id]);
        places.set(src, {
          state,
          trigger,
          ...(typeof id === 'string' && { id }),
          ...(storedAs && { storedAs }),
        });
      }
    }
  };
  const visit = (node: AnyStateNode): void => {
    for (const [index, source] of invokedSources(node).entries()) {
      if (typeof source === 'string') continue;
      const { src, id, input, onDone, onError } = node.invoke[index]!;
      const ownId = id !== defaultInvokeId(node.id, index) && { id };
      logics.set(src as string, source);
      uses.set(src as string, [input, onDone, onError]);
      places.set(src as string, { state: node.id, trigger: 'invoke', ...ownId });
    }
    addSpawned(node.id, actionsByTrigger(node));
    for (const child of Object.values(node.states)) visit(child);
  };
  for (const [name, action] of Object.entries(actions))
    addSpawned(`action ${name}`, [['action', [action]]]);
  visit(machine.root);
  return { logics: logics as LogicByName, places, uses };
}
