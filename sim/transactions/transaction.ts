/**
 * Defines transactions that append to and read lists, as clients observed them. Each read reveals
 * the order of all earlier appends to its list.
 */
import { isSameList } from '../../machines/basics/arrays.js';
import { isDone, type Operation } from '../linearizability/operation.js';

export type ListStep =
  | { readonly type: 'append'; readonly key: string; readonly value: ListValue }
  | { readonly type: 'read'; readonly key: string };

/** A list element. Each value is appended to a key at most once. */
export type ListValue = string | number;

export interface TransactionInput {
  readonly steps: readonly ListStep[];
}

/** The result of each step: the list for a read, and null for an append. */
export type TransactionOutput = readonly (readonly ListValue[] | null)[];

export type Transaction = Operation<TransactionInput, TransactionOutput>;

/** A transaction's reads and appends on one key, as far as other transactions are concerned. */
export interface KeyAccess {
  readonly key: string;
  /** The values read, without the transaction's own appends. Undefined if it did not read. */
  readonly seen: readonly ListValue[] | undefined;
  readonly appended: readonly ListValue[];
}

/** Returns a transaction's accesses by key, or a description of an internal inconsistency. */
export function accessesOf(transaction: Transaction): readonly KeyAccess[] | string {
  const accesses = new Map<string, { seen?: readonly ListValue[]; appended: ListValue[] }>();
  for (const [stepIndex, step] of transaction.input.steps.entries()) {
    const access = accesses.get(step.key) ?? { appended: [] };
    accesses.set(step.key, access);
    const { appended, seen } = access;
    if (step.type === 'append') {
      appended.push(step.value);
      continue;
    }
    const read = isDone(transaction) ? transaction.output?.[stepIndex] : undefined;
    if (read === undefined || read === null) continue;
    const othersValues = read.slice(0, read.length - appended.length);
    const expected = [...(seen ?? othersValues), ...appended];
    if (!isSameList(read, expected)) {
      return `reads ${listText(read)} of ${step.key}, and had to read ${listText(expected)}`;
    }
    access.seen = othersValues;
  }
  return [...accesses].map(([key, { seen, appended }]) => ({ key, seen, appended }));
}

/** Formats a list, showing at most its last five values. */
export function listText(values: readonly ListValue[]): string {
  const shownValues = values.slice(-5).map(String).join(' ');
  return `[${values.length > 5 ? '... ' : ''}${shownValues}]`;
}
