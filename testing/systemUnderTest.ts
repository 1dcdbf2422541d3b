/** The system under test (SUT) of a model-based test. */
import type { AnyStateMachine, EventFromLogic, SnapshotFrom } from 'xstate';

/** The system under test, created for each path. Its methods are awaited; an error fails it. */
export interface Sut<M extends AnyStateMachine> {
  /**
   * Lets `afterMs` pass, which is the time since the previous event, and then performs `event`. A
   * timer arrives as its event, such as `xstate.after.1000.order.placed`, and needs only that time.
   * So does `xstate.after.0.wait`, after which no timer may have fired.
   */
  send(event: EventFromLogic<M>, time: { readonly afterMs: number }): unknown;
  /** Compares the system with the machine's current state, and throws if they differ. */
  check(expected: SnapshotFrom<M>): unknown;
  /** Called at the end of each path, whether it passed or failed. */
  stop?(): unknown;
}
