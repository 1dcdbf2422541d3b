/** Activities: side effects that only the leader runs. The log carries their outcomes as events. */
import { fromPromise, type PromiseActorLogic } from 'xstate';

/** The argument of an activity's function. */
export interface ActivityCall<I = unknown> {
  readonly input: I;
  /**
   * Aborts when the invoking state is exited or this server loses leadership. The outcome of this
   * call is then ignored, and a new leader may start the same work.
   */
  readonly signal: AbortSignal;
  /**
   * A fencing token. Each run of an instance's activity gets a higher token than all earlier runs.
   * To be safe from deposed leaders, a resource should reject tokens lower than the highest it has
   * seen. Outside a cluster the token is 0.
   */
  readonly token: number;
}

export type ActivityWork<O = unknown, I = unknown> = (call: ActivityCall<I>) => PromiseLike<O>;

const functionsByLogic = new WeakMap<object, ActivityWork>();

/**
 * Creates actor logic for `invoke`. In a replicated machine the leader runs `work` at least once:
 * if the leader crashes or steps down, the next one runs it again with a higher token. Only the
 * outcome of the latest run is applied. `onDone` receives the resolved value, which must be
 * serializable like a context; `onError` receives `{ name, message }` and the error's `code` if it
 * is a string.
 *
 * Outside a cluster it behaves like XState's `fromPromise`.
 */
export function activity<O, I = unknown>(work: ActivityWork<O, I>): PromiseActorLogic<O, I> {
  const logic = fromPromise<O, I>(({ input, signal }) => work({ input, signal, token: 0 }));
  functionsByLogic.set(logic, work as ActivityWork);
  return logic;
}

/** Returns the function of an activity, or undefined for any other logic. */
export function activityFunctionOf(logic: unknown): ActivityWork | undefined {
  return typeof logic === 'object' && logic !== null ? functionsByLogic.get(logic) : undefined;
}
