/**
 * The versions of the machines that a server has the code of. Which one applies is in the log: an
 * entry is applied by the machines that its log is at, on every server and at every replay, or not
 * at all.
 */
import type { StateValue } from 'xstate';
import { CannotApply } from '../../actors/applying/stateMachine.js';
import type { HostedMachine } from './hostedMachine.js';
import { type Instance, partsOf } from './instance.js';
import { pack } from './packing/pack.js';
import { type PackedState, parsedState } from './packing/packedState.js';
import { unpack } from './packing/unpack.js';
import { areTrapsSet, withTraps } from './validation/platformTraps.js';
import { type Occasion, onOccasion } from './validation/stepContext.js';

/** An instance as an earlier version of the machines has left it. */
export interface OldInstance {
  readonly machine: string;
  readonly key: string;
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: StateValue;
  /** As that version has it. */
  readonly context: any;
  readonly output?: unknown;
  readonly error?: unknown;
  /** By history state, the ids of the states to go back to. */
  readonly history?: { readonly [id: string]: readonly string[] };
}

/**
 * Makes of what version `from` has left what this version understands. Deterministic: it runs on
 * every server, at the next event for the instance, and for whoever reads it before; and at clients
 * for as long as the log is for older machines than theirs.
 */
export type Migrate = (old: OldInstance, from: number) => OldInstance;

export interface Release {
  /** 1 and more. */
  readonly version: number;
  readonly machines: ReadonlyMap<string, HostedMachine>;
  /** Without it, states stay as they are. */
  readonly migrate: Migrate | undefined;
  /** As `areTrapsSet` has it. */
  readonly traps: boolean | undefined;
}

export class Releases {
  /** The newest one. */
  readonly own: Release;
  readonly #byVersion: ReadonlyMap<number, Release>;

  /** From the newest to the oldest; at least one. */
  constructor(releases: readonly Release[]) {
    this.own = releases[0]!;
    this.#byVersion = new Map(releases.map((release) => [release.version, release]));
  }

  /** All, from the newest to the oldest. */
  all(): readonly Release[] {
    return [...this.#byVersion.values()];
  }

  has(version: number): boolean {
    return this.#byVersion.has(version);
  }

  /** Throws a {@link CannotApply} for one that this server does not have. */
  at(version: number): Release {
    const release = this.#byVersion.get(version);
    if (release !== undefined) return release;
    const known = [...this.#byVersion.keys()].toReversed().join(' and ');
    const isNewer = version > this.own.version;
    const remedy = isNewer
      ? 'start it with the newer code'
      : `replicate() needs \`before\`, which is version ${version}`;
    throw new CannotApply(
      'RAFT_VERSION',
      `the log is at version ${version} of the machines, and this server has ${known}: ${remedy}`,
    );
  }
}

/** The state of an instance as `release` understands it. Throws what `migrate` throws. */
export function stateIn(release: Release, instance: Instance, occasion: Occasion): PackedState {
  const { address, text, release: from } = instance;
  return migrated(release, { address, state: parsedState(text), from }, occasion);
}

/** A state, whose it is, and which version of the machines has made it. */
export interface Made {
  readonly address: string;
  readonly state: PackedState;
  readonly from: number;
}

/** A state as `release` understands it; as it is, where that is older. Throws as `migrate` does. */
export function migrated(
  release: Omit<Release, 'machines'>,
  { address, state, from }: Made,
  occasion: Occasion,
): PackedState {
  const { migrate, version, traps } = release;
  if (from >= version || migrate === undefined) return state;
  const { machine, key } = partsOf(address);
  const { value, context, output, error, ...rest } = state;
  const old: OldInstance = {
    machine,
    key,
    ...rest,
    value: value as StateValue,
    context: unpack(context, 'context'),
    ...(output === undefined ? {} : { output: unpack(output, 'output') }),
    ...(error === undefined ? {} : { error: unpack(error, 'error') }),
  };
  const run = () => packed(migrate(old, from));
  const isTrapped = areTrapsSet(traps, occasion.isSimulated);
  return onOccasion(occasion, isTrapped ? () => withTraps(run) : run);
}

function packed({ status, value, context, output, error, history }: OldInstance): PackedState {
  return {
    status,
    value: pack(value, 'the value of a migrated state'),
    context: pack(context, 'the context of a migrated state'),
    ...(output === undefined ? {} : { output: pack(output, 'output') }),
    ...(error === undefined ? {} : { error: pack(error, 'error') }),
    ...(history === undefined ? {} : { history }),
  };
}
