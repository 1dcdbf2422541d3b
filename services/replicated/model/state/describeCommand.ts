/** Names the instance and the events of a logged command, for the operator. */
import { fromStored } from './commandCodec.js';

/** The fields by which any command, also a malformed one, may name its target. */
interface CommandTarget {
  readonly machine?: string;
  readonly key?: string;
  readonly address?: string;
  readonly event?: { readonly type?: string };
  readonly events?: readonly { readonly type?: string }[];
  readonly commands?: readonly unknown[];
}

/** How many commands of a batch are named. */
const namedMax = 3;

/** Returns a text such as `event pay for instance 17 of order`. */
export function describeInstanceCommand(command: unknown): string {
  const { machine, key, address, event, events, commands } = command as CommandTarget;
  if (commands !== undefined) {
    const named = commands.slice(0, namedMax).map(describeInstanceCommand).join('; ');
    return `batch of ${commands.length}: ${named}`;
  }
  const types = (events ?? (event === undefined ? [] : [event])).map(({ type }) => type);
  const action =
    types.length > 0
      ? `event ${[...new Set(types)].join(', ')}`
      : (fromStored(command)?.kind as string | undefined);
  const instance = machine === undefined ? address : `${key} of ${machine}`;
  return instance === undefined ? String(action) : `${action} for instance ${instance}`;
}
