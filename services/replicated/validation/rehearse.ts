/** Creates a throwaway instance to find errors in a machine's initial state. */
import type { HostedMachine } from '../hostedMachine.js';
import { NotPackable } from '../packing/pack.js';
import type { Finding } from './notReplicable.js';
import { NotDeterministic } from './platformTraps.js';
import { now } from './stepContext.js';

/**
 * Creates a throwaway instance, to find errors that would reject every first event. `hostWithInput`
 * is passed if the user gave no `input` option, to detect the input fields that the machine reads.
 */
export function dryRun(
  hosted: HostedMachine,
  rootId: string,
  hostWithInput?: HostWithInput,
): readonly Finding[] {
  try {
    hosted.begin('a key', { at: now(), seed: 0 });
  } catch (error) {
    const finding = diagnose(error, hosted.name, hostWithInput);
    return finding === undefined
      ? []
      : [{ machine: hosted.name, state: `${rootId}, at startup`, ...finding }];
  }
  return [];
}

type Diagnosis = Pick<Finding, 'reason' | 'remedy'>;

function diagnose(
  error: unknown,
  name: string,
  hostWithInput: HostWithInput | undefined,
): Diagnosis | undefined {
  if (error instanceof NotPackable || error instanceof NotDeterministic) {
    const [reason = '', remedy = 'use JSON values, Map, Set, Date, Uint8Array or bigint'] =
      error.message.split('; ');
    return { reason, remedy };
  }
  // Any other error may be specific to the test key, unless the machine needs more input.
  const missingFields = hostWithInput === undefined ? [] : missingInputFields(hostWithInput);
  if (missingFields.length === 0) return undefined;
  const paths = missingFields.map((field) => `input.${field}`);
  const reason = `it needs ${paths.join(' and ')}, but the default input is { key }`;
  return { reason, remedy: `give replicate() the option input: { ${name}: (key) => ... }` };
}

/** Hosts the same machine with another input function. */
export type HostWithInput = (input: (key: string) => unknown) => HostedMachine;

/** Returns the fields other than `key` that the machine reads from its input. */
function missingInputFields(hostWithInput: HostWithInput): readonly string[] {
  const fields = new Set<string>();
  const input = (key: string) =>
    new Proxy({ key } as Readonly<Record<string, unknown>>, {
      get(target, name) {
        if (typeof name === 'string' && !(name in target)) fields.add(name);
        return target[name as string];
      },
    });
  try {
    hostWithInput(input).begin('a key', { at: now(), seed: 0 });
  } catch {
    // Expected: the first dry run threw too.
  }
  return [...fields];
}
