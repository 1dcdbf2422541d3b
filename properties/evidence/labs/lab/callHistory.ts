/** Records the calls of key-value clients, and checks them for linearizability. */
import { checkLinearizable } from '../../../../sim/linearizability/checkLinearizable.js';
import { type KvInput, type KvValue, kv } from '../../../../sim/linearizability/kv.js';
import type { Operation } from '../../../../sim/linearizability/operation.js';
import type { VirtualClock } from '../../../../sim/time/virtualClock.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
type PendingOperation = Mutable<Operation<KvInput, KvValue>>;

export class CallHistory {
  readonly #clock: VirtualClock;
  readonly #operations: Operation<KvInput, KvValue>[] = [];

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  /** Runs a client's call, and records its times and result. */
  *record(client: number, input: KvInput, task: Task<KvValue>): Task<KvValue> {
    const calledMs = this.#clock.nowMs;
    const operation: PendingOperation = { client, input, called: calledMs, outcome: 'unknown' };
    this.#operations.push(operation);
    const value = yield* task;
    operation.returned = this.#clock.nowMs;
    operation.outcome = 'done';
    if (input.type === 'get') operation.output = value;
    return value;
  }

  /**
   * Asserts that the history is linearizable. Also fails if the checker cannot decide. Set
   * `isContended` if clients share keys: it enables look-ahead pruning, which only helps then.
   */
  check(isContended = false): void {
    const model = isContended ? kv : { ...kv, mayAnswer: () => true };
    const verdict = checkLinearizable(this.#operations, model);
    if (verdict.verdict === 'linearizable') return;
    const reason =
      verdict.verdict === 'violated' ? verdict.explanation : `${verdict.states} states`;
    const count = this.#operations.length;
    assertThat(false, `the history of ${count} operations: ${verdict.verdict}, ${reason}`);
  }
}
