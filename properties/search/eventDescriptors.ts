/** The events that a chart names. A descriptor is an event type, or a wildcard such as `key.*`. */
import type { AnyStateNode } from 'xstate';

/** Returns the descriptors of a state and its descendants, in chart order. */
export function eventDescriptorsIn({ transitions, states }: AnyStateNode): string[] {
  return [
    ...new Set([...transitions.keys(), ...Object.values(states).flatMap(eventDescriptorsIn)]),
  ];
}

export function isDescribed(type: string, descriptors: readonly string[]): boolean {
  return descriptors.some((descriptor) =>
    descriptor.endsWith('*') ? `${type}.`.startsWith(descriptor.slice(0, -1)) : descriptor === type,
  );
}
