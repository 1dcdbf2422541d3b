/** The display name of an invoked actor: its logic, its id, or both. */
import { idByPlace, isInline } from '../machines/xstateInternals.js';
import { formatInput, unnamed } from './actionName.js';

interface InvokeDefinition {
  readonly id: string;
  readonly src: unknown;
  readonly input?: unknown;
}

/** An invoked actor: its full display name, the short name used in its events, and its id. */
export interface Invocation {
  readonly name: string;
  readonly actor: string;
  readonly id: string;
}

/** Describes an invocation. `index` is its position among those of the state `stateId`. */
export function invocationOf(
  stateId: string,
  { id, src, input }: InvokeDefinition,
  index: number,
): Invocation {
  const logic = isInline(src) ? unnamed : String(src);
  // XState generates an id from the position if none is given.
  const hasId = id !== idByPlace(stateId, index);
  const name = hasId && id !== logic ? `${logic} as ${id}` : logic;
  return { name: [name, ...formatInput(input)].join(' '), actor: hasId ? id : logic, id };
}
