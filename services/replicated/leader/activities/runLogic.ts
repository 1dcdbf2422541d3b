/**
 * Runs XState's `fromPromise`, `fromCallback` and `fromObservable` logic as an activity. A small
 * local actor stands in for the replicated parent: it invokes the logic, and forwards the logic's
 * events and outcome.
 */
import {
  type AnyActorLogic,
  type AnyEventObject,
  type AnyStateMachine,
  createActor,
  createMachine,
  type EventObject,
} from 'xstate';
import type { ActivityCall } from '../../step/activity.js';

export interface LogicListener {
  /** Receives an event from `sendBack` (kind `event`) or an observable's value (`snapshot`). */
  onReport(kind: 'event' | 'snapshot', value: unknown): void;
  onDone(output: unknown): void;
  onError(error: unknown): void;
}

interface ParentContext {
  readonly input: unknown;
  readonly listener: LogicListener;
}

interface ParentArgs {
  readonly context: ParentContext;
  readonly event: AnyEventObject;
}

const parentsByLogic = new WeakMap<AnyActorLogic, AnyStateMachine>();
const reportedSnapshots = new WeakSet<object>();

/** Starts the logic, and stops it when the signal aborts. Returns a `send` function for events. */
export function runLogic(
  logic: AnyActorLogic,
  { input, signal }: ActivityCall,
  listener: LogicListener,
): (event: EventObject) => void {
  if (!parentsByLogic.has(logic)) parentsByLogic.set(logic, createParent(logic));
  const parent = createActor(parentsByLogic.get(logic)!, { input: { input, listener } });
  parent.subscribe({ error: (error) => listener.onError(error) });
  signal.addEventListener('abort', () => parent.stop());
  parent.start();
  return (event) => parent.getSnapshot().children.work?.send(event);
}

function createParent(logic: AnyActorLogic): AnyStateMachine {
  return createMachine({
    types: {} as { context: ParentContext; input: ParentContext },
    context: ({ input }) => input,
    invoke: {
      id: 'work',
      src: logic,
      input: ({ context }) => context.input,
      onDone: {
        actions: ({ context, event }: ParentArgs) => context.listener.onDone(event.output),
      },
      onError: {
        actions: ({ context, event }: ParentArgs) => context.listener.onError(event.error),
      },
      onSnapshot: {
        actions: ({ context, event }: ParentArgs) => {
          // XState publishes the same snapshot again after each event that an observable ignores.
          if (reportedSnapshots.has(event.snapshot)) return;
          reportedSnapshots.add(event.snapshot);
          const { context: value } = event.snapshot as { readonly context?: unknown };
          if (value !== undefined) context.listener.onReport('snapshot', value);
        },
      },
    },
    on: { '*': { actions: ({ context, event }) => context.listener.onReport('event', event) } },
  });
}
