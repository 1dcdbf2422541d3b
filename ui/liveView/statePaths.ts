/** Converts an XState state value to the dotted paths that charts use. */
import type { ActiveStates } from '../../services/platform/operations/admin/actorAdmin.js';

/** Returns the innermost active states: `{ paying: 'card' }` gives `paying.card`. */
export function pathsOf(value: ActiveStates | undefined): readonly string[] {
  if (typeof value === 'string') return [value];
  return Object.entries(value ?? {}).flatMap(([name, inner]) => {
    const paths = pathsOf(inner);
    return paths.length === 0 ? name : paths.map((path) => `${name}.${path}`);
  });
}

export function stateText(value: ActiveStates): string {
  return pathsOf(value).join(', ');
}

/** Shortens XState's own event types, for example that of a timer to `after 500`. */
export function eventText(type: string): string {
  return type
    .replace(/^xstate\.after\.([^.]+)\..*/su, 'after $1')
    .replace(/^xstate\.(done|error)\.(?:actor|state)\.(?:\d+\.[^.]+\.)?/u, '$1 ');
}

/** Shortens the ids that XState generates for children: `0.(machine).paying` to `paying`. */
export function childText(path: string): string {
  return path.replaceAll(
    /(?<=^|\/)(\d+)\.[^\d./][^./]*\.([^/]+)/gu,
    (_, index: string, state: string) =>
      index === '0' ? state : `${state} (${Number(index) + 1})`,
  );
}
