/** Prints actions as trace lines. */
import { isOfMessage, nameOf, placeOf } from './action.js';
import { said } from './fact.js';
import type { World, Worlds } from './worlds.js';

/** Formats an action: its name, its servers, and the contents of its message. */
export function lineOf(worlds: Worlds, { letters }: World, action: number): string {
  const name = nameOf(action);
  const place = placeOf(action);
  if (!isOfMessage(name)) return `${name} ${worlds.ids[place]}`;
  const { to, message } = worlds.steps.letters.values[letters[place]!]!;
  return `${name} ${message.from} -> ${worlds.ids[to]} ${said(message)}`;
}

/** Formats a path of actions that starts at `initial`. */
export function traceOf(worlds: Worlds, first: World, path: readonly number[]): string[] {
  let world = first;
  return path.map((action) => {
    const line = lineOf(worlds, world, action);
    const successor = worlds.successor(world, action);
    if ('world' in successor) ({ world } = successor);
    return line;
  });
}
