/** The system under test (SUT) of a model-based test. */
import type { AnyStateMachine, EventFromLogic, SnapshotFrom } from 'xstate';

/** The system under test, one per path. Its methods are awaited, and an error fails the path. */
export interface Sut<M extends AnyStateMachine> {
  /**
   * Lets `afterMs` pass, which is the time since the previous event, and then performs `event`. For
   * a timer's event, such as `xstate.after.1000.order.placed`, just let that time pass. The same
   * goes for `xstate.after.0.wait`, but no timer must fire during that wait.
   */
  send(event: EventFromLogic<M>, time: { readonly afterMs: number }): unknown;
  /** Compares the system with the machine's current state, and throws if they differ. */
  check(expected: SnapshotFrom<M>): unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
}
