/**
 * Key-value clients ("clerks" in the MIT 6.824 labs) that make one call at a time and retry
 * forever. Each is a production session client. Their calls form the history that is checked at the
 * end.
 */

import { jsonCodec } from '../../../../actors/applying/stateMachine.js';
import type { KvInput, KvValue } from '../../../../sim/linearizability/kv.js';
import { assertThat } from '../../../protocols/labScenarios/lab/scenarioAssertions.js';
import type { Task } from '../../../protocols/labScenarios/lab/task.js';
import { CallHistory } from './callHistory.js';
import { LabClient } from './labClient.js';
import type { LabCluster } from './labCluster.js';

/** One key-value client. Each call returns a task that completes when the store responds. */
export interface Clerk {
  get(key: string): Task<KvValue>;
  put(key: string, value: string): Task<KvValue>;
  append(key: string, value: string): Task<KvValue>;
}

export function clerkOf(call: (input: KvInput) => Task<KvValue>): Clerk {
  return {
    get: (key) => call({ type: 'get', key }),
    put: (key, value) => call({ type: 'put', key, value }),
    append: (key, value) => call({ type: 'append', key, value }),
  };
}

export class Clerks {
  readonly #history: CallHistory;
  readonly #lab: LabCluster;
  #clerkCount = 0;

  constructor(lab: LabCluster) {
    this.#lab = lab;
    this.#history = new CallHistory(lab.clock);
  }

  /** Creates a client on the same side of partitions as the given server (default: round-robin). */
  clerk(colocatedWith?: number): Clerk {
    const { servers } = this.#lab;
    const clerkNumber = this.#clerkCount++;
    const client = clerkNumber * servers + (colocatedWith ?? clerkNumber % servers);
    const session = new LabClient(this.#lab, client);
    return clerkOf((input) => this.#history.record(client, input, callStore(session, input)));
  }

  /** Runs a task to completion while the cluster runs. It must finish within `withinMs`. */
  perform<T>(task: Task<T>, withinMs?: number): T {
    return this.#lab.finish(task, withinMs);
  }

  checkValue(clerk: Clerk, key: string, expected: string): void {
    const value = this.perform(clerk.get(key));
    assertThat(value === expected, `${key} is ${value}, not ${expected}`);
  }

  /** Asserts that the whole history is linearizable; see {@link CallHistory.check}. */
  checkHistory(isContended = false): void {
    this.#history.check(isContended);
  }
}

function* callStore(session: LabClient, input: KvInput): Task<KvValue> {
  const kind = input.type === 'get' ? 'query' : 'command';
  const outcome = yield* session.sendRequest(kind, jsonCodec.encode(input));
  assertThat(outcome.type === 'done', `${input.type}: ${outcome.type}`);
  return jsonCodec.decode(outcome.bytes) as KvValue;
}
