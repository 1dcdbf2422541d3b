/** Builds the model for a model-based test, with or without the machine's child machines. */
import type { AnyStateMachine } from 'xstate';
import { ActorTreeModel } from './actorTreeModel.js';
import { MachineModel, type Model, type ModelHooks, type ModelStart } from './model.js';

export interface ChildrenOptions {
  /**
   * Whether invoked and spawned machines run in the model, and count in its coverage. By default
   * they do not run, and the test supplies their results as events.
   */
  readonly children?: boolean;
}

export function createModel(
  machine: AnyStateMachine,
  options: ModelStart & ChildrenOptions,
  hooks: ModelHooks = {},
): Model {
  if (options.children !== true) return new MachineModel(machine, options, hooks);
  if (options.from !== undefined)
    throw new RangeError('`from` cannot be used with `children`; start from the initial state');
  return new ActorTreeModel(machine, options.input, hooks);
}
