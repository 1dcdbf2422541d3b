/** Formats the values in a machine's source: parameters, output and meta. */

/** The placeholder for a value that is known only at run time. */
export const computedPlaceholder = '(computed)';

/** Names that JavaScript infers for anonymous functions from their property. They mean nothing. */
export const inferredNames: ReadonlySet<string> = new Set([
  '',
  'guard',
  'actions',
  'entry',
  'exit',
  'output',
  'params',
  'input',
  'expr',
]);

/** Formats any value as JSON. Functions show their name, and unserializable values their type. */
export function formatValue(value: unknown): string {
  if (typeof value === 'function')
    return inferredNames.has(value.name) ? computedPlaceholder : value.name;
  try {
    return JSON.stringify(value) ?? String(value);
  } catch {
    // The value is circular or contains a bigint.
    return `(${typeof value})`;
  }
}
