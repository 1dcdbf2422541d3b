/** Explains in one line why a history is not linearizable. */
import { valueText } from '../clients/valueText.js';
import type { Model } from './model.js';
import type { Operation } from './operation.js';

export interface StuckOperation<S> {
  readonly index: number;
  readonly key: string | undefined;
  /** The length of that order, out of `total` operations. */
  readonly orderLength: number;
  readonly total: number;
  /** The states in which the operation was tried. */
  readonly states: readonly S[];
}

/** Maximum length of a displayed value. Longer values are cut around their first difference. */
const valueLengthMax = 60;
/** The number of characters shown before the first difference. */
const contextLength = 12;

export function explanationOf<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  { index, key, orderLength, total, states }: StuckOperation<S>,
): string {
  const { client, input, output, called, returned } = history[index]!;
  const keyPrefix = key === undefined || key === '' ? '' : `Key ${truncate(JSON.stringify(key))}: `;
  const inputText = truncate(toText(input));
  const expected = states.map((state) => toText(model.answer?.(state, input) ?? state));
  const offset = Math.min(...expected.map((other) => commonPrefixLength(toText(output), other)));
  const expectedText = [...new Set(expected.map((value) => excerpt(value, offset)))].join(' or ');
  const expectedLabel = model.answer === undefined ? 'the state is' : 'it would be';
  return (
    `${keyPrefix}${inputText} of client ${client} from ${called} to ${returned} ms ` +
    `returned ${excerpt(toText(output), offset)}. After the longest valid order ` +
    `(${orderLength} of ${total} operations), ${expectedLabel} ${expectedText}, ` +
    'and no operation that could still precede it explains its result.'
  );
}

function toText(value: unknown): string {
  return valueText(value) ?? String(value);
}

function truncate(value: string): string {
  return value.length <= valueLengthMax ? value : `${value.slice(0, valueLengthMax)}...`;
}

function commonPrefixLength(first: string, other: string): number {
  let i = 0;
  while (i < first.length && first[i] === other[i]) i++;
  return i;
}

/** Returns a short excerpt that starts just before the offset `difference`. */
function excerpt(value: string, difference: number): string {
  const offset = value.length <= valueLengthMax ? 0 : Math.max(0, difference - contextLength);
  return `${offset > 0 ? '...' : ''}${truncate(value.slice(offset))}`;
}
