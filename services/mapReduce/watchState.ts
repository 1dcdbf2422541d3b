/** Subscribes to the state of a replicated MapReduce job, or of the job board that lists jobs. */
import { type AnyStateMachine, createActor, type SnapshotFrom } from 'xstate';
import type { ReplicatedLogic } from '../replicated/client/replicatedLogic.js';

/**
 * Calls `onSnapshot` with the current state and after each change. Calls `onError` if the actor
 * finished so long ago that its final state was removed. Returns the function that unsubscribes.
 */
export function watchState<T extends AnyStateMachine>(
  logic: ReplicatedLogic<T>,
  onSnapshot: (snapshot: SnapshotFrom<T>) => void,
  onError: (error: unknown) => void = () => {},
): () => void {
  const actor = createActor(logic);
  actor.subscribe({ next: (snapshot) => onSnapshot(snapshot as SnapshotFrom<T>), error: onError });
  actor.start();
  return () => {
    actor.stop();
  };
}
