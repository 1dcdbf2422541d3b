/** The system under test (SUT) of a model-based test. */
import type { AnyStateMachine, EventFromLogic, SnapshotFrom } from 'xstate';

/** The system under test, one per path. Its methods are awaited, and an error fails the path. */
export interface Sut<M extends AnyStateMachine> {
  /**
   * Advances the system's time by `afterMs`, and then performs `event`. For a timer's event, such
   * as `xstate.after.1000.order.placed`, only advance the time. Do the same for the event
   * `xstate.after.0.wait`, which is a plain wait during which no timer should fire.
   */
  send(event: EventFromLogic<M>, time: { readonly afterMs: number }): unknown;
  /** Compares the system with the machine's current state, and throws if they differ. */
  check(expected: SnapshotFrom<M>): unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
}
