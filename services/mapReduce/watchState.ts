/** Subscribes to the state of a replicated MapReduce job, or of the job board that lists jobs. */
import { type AnyStateMachine, createActor, type SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/client/replicatedLogic.js';
import { hasState } from '../replicated/recipes/recipeClient.js';

/**
 * Calls `onSnapshot` with the current state, once the instance exists, and after each change. Calls
 * `onError` if the instance is removed before its final state was seen. Returns the function that
 * unsubscribes.
 */
export function watchState<T extends AnyStateMachine>(
  logic: ReplicatedLogic<T>,
  onSnapshot: (snapshot: SnapshotFrom<T>) => void,
  onError: (error: unknown) => void = () => {},
): () => void {
  const actor = createActor(logic);
  actor.subscribe({
    next: (snapshot) => {
      if (hasState(snapshot)) onSnapshot(snapshot as SnapshotFrom<T>);
    },
    error: onError,
  });
  actor.start();
  return () => {
    actor.stop();
  };
}
