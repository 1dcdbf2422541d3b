/**
 * The code behind the labels of guards and actions, which `diffCharts` compares. It is kept beside
 * a chart, so that no exported file contains it or changes with it.
 */

import { fieldsOf } from '../machines/xstate/computedEvent.js';
import { builtInArguments } from '../machines/xstate/xstateInternals.js';
import { sourceOf } from './functionSource.js';

type Implementations = Readonly<Record<string, unknown>>;

/** Values that nest deeper, such as a machine that is spawned, are not compared. */
const depthMax = 10;

const codeByLabel = new WeakMap<object, () => string>();

/** Records the guard or actions that a label stands for, and returns the label. */
export function withCode<T extends object>(label: T, value: unknown, named: Implementations): T {
  codeByLabel.set(label, () => textOf(value, named, 0));
  return label;
}

/** Returns undefined for a label that does not come from `chartOf`. */
export function codeOf(label: object | undefined): string | undefined {
  return label && codeByLabel.get(label)?.();
}

function textOf(value: unknown, named: Implementations, depth: number): string {
  if (depth > depthMax) return '';
  const inner = (part: unknown) => textOf(part, named, depth + 1);
  if (typeof value === 'string' && Object.hasOwn(named, value)) return inner(named[value]);
  if (typeof value === 'function') {
    const args = builtInArguments(value) ?? fieldsOf(value);
    return args === undefined ? sourceOf(value) : inner(args);
  }
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return value.map(inner).join(', ');
  if (Object.getPrototypeOf(value) !== Object.prototype) return '';
  const entries = Object.entries(value).map(([key, part]) => `${key}: ${inner(part)}`);
  return `{${entries.join(', ')}}`;
}
