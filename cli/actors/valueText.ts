/** Formats the stored form of a context or an event for people. `--json` prints it unchanged. */

/** Returns JSON in which `undefined` and dates look as `JSON.stringify` would write them. */
export function valueText(stored: unknown): string {
  return JSON.stringify(stored, withoutTags) ?? '';
}

function withoutTags(key: string, value: unknown): unknown {
  if (key === '$object' || typeof value !== 'object' || value === null) return value;
  if (Object.keys(value).length !== 1) return value;
  if ('$undefined' in value) return undefined;
  if ('$error' in value) return { ...Object(value.$error), $classes: undefined };
  if (!('$date' in value)) return value;
  return typeof value.$date === 'number' ? new Date(value.$date).toJSON() : null;
}
