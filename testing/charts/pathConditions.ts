/** Evaluates a user's condition at the end of a path. Its errors name the path. */
import type { AnyStateMachine, SnapshotFrom } from 'xstate';
import { forConditions, holds } from '../../properties/search/conditions.js';
import type { SearchPath } from './explore.js';
import { eventsText, messageOf } from './formatState.js';

/** Conditions by name. Each must return `true` or `false`. */
export type Conditions<M extends AnyStateMachine> = Readonly<
  Record<string, (snapshot: SnapshotFrom<M>) => boolean>
>;

export function holdsAfter(
  path: SearchPath,
  name: string,
  condition: (snapshot: any) => unknown,
): boolean {
  try {
    return holds('a condition', condition, forConditions(path.state.snapshot));
  } catch (cause) {
    throw new Error(`${name} has no result ${whenText(path)}: ${messageOf(cause)}`, { cause });
  }
}

export function whenText({ steps }: SearchPath): string {
  return steps.length === 0
    ? 'at the beginning'
    : `after ${eventsText(steps.map(({ event }) => event))}`;
}
