/**
 * Events whose fields may be functions, for actions that are built on XState's `emit`. Like the
 * arguments of XState's own actions, the fields stay visible for diagrams.
 */
import type { AnyEventObject } from 'xstate';

/** Returns a function that computes an event from the arguments of an action. */
export function computedEvent(
  fields: AnyEventObject,
): (args: unknown, params: unknown) => AnyEventObject {
  const compute = (args: unknown, params: unknown): AnyEventObject => {
    const event = { ...fields };
    for (const [name, value] of Object.entries(fields))
      if (typeof value === 'function') event[name] = value(args, params);
    return event;
  };
  return Object.assign(compute, { raftchartFields: fields });
}

/** Returns the fields of a function that `computedEvent` has created. */
export function fieldsOf(code: unknown): AnyEventObject | undefined {
  return Object(code).raftchartFields;
}
