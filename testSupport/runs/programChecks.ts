/** The checks that the asynchronous searches share. */
import type { MakeStateMachine } from '../../actors/applying/stateMachine.js';
import type { RaftError } from '../../actors/raftError.js';
import { toStored } from '../../services/replicated/model/state/commandCodec.js';
import { differenceOf } from './nodeDifference.js';

/** A call with these options outlasts the faults, so it has a known outcome. */
export const patient = { timeoutMs: 30_000 };

/** Lets a program report another invariant than its own. */
export class Violated extends Error {
  readonly law: string;
  readonly detail: string;

  constructor(law: string, detail: string) {
    super(`${law}: ${detail}`);
    [this.law, this.detail] = [law, detail];
  }
}

/** Reports a violation of `law` unless `isTrue`. */
export function demand(law: string, isTrue: boolean, detail: () => string): void {
  if (!isTrue) throw new Violated(law, detail());
}

/** Throws unless the values are deeply equal. `law` defaults to the invariant of the program. */
export function checkEqual(what: string, actual: unknown, expected: unknown, law?: string): void {
  const difference = differenceOf(what, actual, expected);
  if (difference === undefined) return;
  throw law === undefined ? new Error(difference) : new Violated(law, difference);
}

/** Resolves with `applied`, or with the code and the outcome of the call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'applied',
    ({ name, code, outcome }: RaftError) => (code === undefined ? name : `${code} ${outcome}`),
  );
}

export function check(isTrue: boolean, problem: string, ...values: readonly unknown[]): void {
  if (!isTrue)
    throw new Error(`${problem} ${values.map((item) => JSON.stringify(item)).join(' ')}`);
}

export const isRejected = (call: Promise<unknown>) =>
  call.then(
    () => false,
    () => true,
  );

/** Starts the log at version 1, as if the newer version had been deployed afterwards. */
export function fromFirstVersion(
  machines: MakeStateMachine<any, any, any, any>,
): MakeStateMachine<any, any, any, any> {
  return (id, surroundings) => {
    const machine = machines(id, surroundings);
    const entry = { index: 0, term: 0, at: 0, random: () => 0 };
    machine.apply(toStored({ kind: 'upgrade', release: 1 }), entry);
    return machine;
  };
}
