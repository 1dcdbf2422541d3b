/**
 * Begins an instance of a machine before a cluster starts, and forgets it: finds what would have
 * every first event refused.
 */
import type { HostedMachine } from '../hostedMachine.js';
import { NotPackable } from '../packing/pack.js';
import type { Finding } from './notReplicable.js';
import { NotDeterministic } from './platformTraps.js';
import { now } from './stepContext.js';

/**
 * What is wrong with how the machine begins whose root has this id. `spied` is the same machine,
 * where it is given no input of its own: its input tells what is asked of it.
 */
export function rehearse(hosted: HostedMachine, id: string, spied?: Spied): readonly Finding[] {
  try {
    hosted.begin('a key', { at: now(), seed: 0 });
  } catch (error) {
    const finding = findingOf(error, hosted.name, spied);
    return finding === undefined
      ? []
      : [{ machine: hosted.name, state: `${id}, as it begins`, ...finding }];
  }
  return [];
}

type Found = Pick<Finding, 'reason' | 'remedy'>;

function findingOf(error: unknown, name: string, spied: Spied | undefined): Found | undefined {
  if (error instanceof NotPackable || error instanceof NotDeterministic) {
    const [reason = '', remedy = 'keep JSON, Map, Set, Date, bytes, bigint'] =
      error.message.split('; ');
    return { reason, remedy };
  }
  // Anything else may be said of this key, and of no other; but not where the key is not enough.
  const wanted = spied === undefined ? [] : wantedBy(spied);
  if (wanted.length === 0) return undefined;
  const reason = `it needs input.${wanted.join(' and input.')}, and an instance is given its key`;
  return { reason, remedy: `give replicate() the option input: { ${name}: (key) => ... }` };
}

/** Makes the machine with another input. */
export type Spied = (input: (key: string) => unknown) => HostedMachine;

/** What the machine asks of its input besides the key. */
function wantedBy(spied: Spied): readonly string[] {
  const asked = new Set<string>();
  const input = (key: string) =>
    new Proxy({ key } as Readonly<Record<string, unknown>>, {
      get(target, name) {
        if (typeof name === 'string' && !(name in target)) asked.add(name);
        return target[name as string];
      },
    });
  try {
    spied(input).begin('a key', { at: now(), seed: 0 });
  } catch {
    // It did so before.
  }
  return [...asked];
}
