/** Explains in one line why a history is not linearizable. */
import { valueText } from '../clients/valueText.js';
import type { Model } from './model.js';
import type { Operation } from './operation.js';

/** The operation that cannot follow the longest valid order. */
export interface Obstacle<S> {
  readonly place: number;
  readonly key: string | undefined;
  /** The length of that order, out of `total` operations. */
  readonly taken: number;
  readonly all: number;
  /** The states in which the operation was tried. */
  readonly states: readonly S[];
}

/** Maximum length of a displayed value. Longer values are cut around their first difference. */
const shownMax = 60;
/** The number of characters shown before the first difference. */
const alikeMax = 12;

export function explanationOf<S, I, O>(
  history: readonly Operation<I, O>[],
  model: Model<S, I, O>,
  { place, key, taken, all, states }: Obstacle<S>,
): string {
  const { client, input, output, called, returned } = history[place]!;
  const where = key === undefined || key === '' ? '' : `Key ${cut(JSON.stringify(key))}: `;
  const asked = `${cut(text(input))} of client ${client} from ${called} to ${returned} ms`;
  const expected = states.map((state) => text(model.answer?.(state, input) ?? state));
  const from = Math.min(...expected.map((other) => alike(text(output), other)));
  const shown = [...new Set(expected.map((value) => excerpt(value, from)))].join(' or ');
  const would = model.answer === undefined ? 'the state is' : 'it would be';
  return (
    `${where}${asked} returned ${excerpt(text(output), from)}. After the longest valid ` +
    `order (${taken} of ${all} operations), ${would} ${shown}, and no operation that ` +
    'could still precede it explains its result.'
  );
}

function text(value: unknown): string {
  return valueText(value) ?? String(value);
}

function cut(value: string): string {
  return value.length <= shownMax ? value : `${value.slice(0, shownMax)}...`;
}

/** Returns the length of the common prefix. */
function alike(one: string, other: string): number {
  let i = 0;
  while (i < one.length && one[i] === other[i]) i++;
  return i;
}

/** Returns a short excerpt that starts just before the offset `difference`. */
function excerpt(value: string, difference: number): string {
  const from = value.length <= shownMax ? 0 : Math.max(0, difference - alikeMax);
  return `${from > 0 ? '...' : ''}${cut(value.slice(from))}`;
}
