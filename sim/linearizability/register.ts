/** The model of registers with read, write and compare-and-set. */
import type { Model } from './model.js';
import type { Operation } from './operation.js';

export type RegisterValue = string | number | null;

/** An operation on a register. If there are several registers, `key` selects one. */
export type RegisterInput =
  | { readonly type: 'read'; readonly key?: string }
  | { readonly type: 'write'; readonly key?: string; readonly value: RegisterValue }
  | {
      /** Compare-and-set: writes `value` only if the register holds `expected`. */
      readonly type: 'cas';
      readonly key?: string;
      readonly expected: RegisterValue;
      readonly value: RegisterValue;
    };

/** An operation's result: the value for a read, success for a compare-and-set, none for a write. */
export type RegisterOutput = RegisterValue | boolean;

/** The model of a register with read, write and compare-and-set. */
export const register: Model<RegisterValue, RegisterInput, RegisterOutput> = {
  initial: null,
  key: ({ key = '' }) => key,
  step(state, input, output) {
    const matchesAnyState = output === undefined || input.type === 'write';
    return matchesAnyState || output === resultOf(state, input) ? stateAfter(state, input) : false;
  },
  answer: resultOf,
  mayAnswer(state, input, output, between) {
    const required = requiredState(input, output);
    if (required === undefined || state === required) return true;
    return between.some((other) => other.type !== 'read' && other.value === required);
  },
  isShownBy(input, observer) {
    return input.type !== 'read' && isObservedBy(input.value, observer);
  },
};

function stateAfter(state: RegisterValue, input: RegisterInput): RegisterValue {
  const isWritten = input.type === 'write' || (input.type === 'cas' && state === input.expected);
  return isWritten ? input.value : state;
}

function resultOf(state: RegisterValue, input: RegisterInput): RegisterOutput | undefined {
  if (input.type === 'read') return state;
  return input.type === 'cas' ? state === input.expected : undefined;
}

/** Returns the state in which `input` returns `output`, or undefined if that is not unique. */
function requiredState(input: RegisterInput, output: RegisterOutput): RegisterValue | undefined {
  if (input.type === 'read') return output as RegisterValue;
  return input.type === 'cas' && output === true ? input.expected : undefined;
}

/** Whether the operation read or expected `value`, or is a failed compare-and-set. */
function isObservedBy(
  value: RegisterValue,
  { input, output }: Operation<RegisterInput, RegisterOutput>,
): boolean {
  if (input.type === 'cas') return input.expected === value || output === false;
  return input.type === 'read' && output === value;
}
