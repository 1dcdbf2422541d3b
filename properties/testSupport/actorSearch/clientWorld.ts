/** What the programs of `clientSearch.ts` share. */
import type { MakeStateMachine } from '../../../actors/applying/stateMachine.js';
import type { TestCluster } from '../../../testing/createTestCluster.js';

export const faultPhaseMs = 2_500;
/** A call with these options outlasts the faults, so it has a known outcome. */
export const patient = { timeoutMs: 30_000 };

export interface World {
  readonly cluster: TestCluster<any, any, any, any>;
  readonly below: (bound: number) => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** A state machine, and the programs that use it concurrently. A program throws on a violation. */
export interface ClientScenario {
  readonly stateMachine: MakeStateMachine<any, any, any, any>;
  readonly programs: readonly ((world: World) => Promise<void>)[];
}

export function check(isTrue: boolean, problem: string, ...values: readonly unknown[]): void {
  if (!isTrue)
    throw new Error(`${problem} ${values.map((item) => JSON.stringify(item)).join(' ')}`);
}

export async function until(
  { sleep }: World,
  isTrue: () => Promise<boolean> | boolean,
  what: string,
) {
  for (let polls = 0; !(await isTrue()); polls++) {
    check(polls < 100, `it never happens that ${what}`);
    await sleep(150);
  }
}

export const isRejected = (call: Promise<unknown>) =>
  call.then(
    () => false,
    () => true,
  );

export const isIncreasing = (numbers: readonly number[]) =>
  numbers.every((number, n) => n === 0 || numbers[n - 1]! < number);
