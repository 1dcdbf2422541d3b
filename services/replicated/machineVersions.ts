/**
 * The versions of the machines whose code a server has. The log determines which version applies to
 * an entry, on every server and at every replay. A server that lacks that version stops.
 */
import type { StateValue } from 'xstate';
import { CannotApply } from '../../actors/applying/stateMachine.js';
import type { HostedMachine } from './hostedMachine.js';
import { pack, unpack } from './packing/pack.js';
import { type PackedState, parseState } from './packing/packedState.js';
import { areTrapsEnabled, withTraps } from './sandbox/nondeterminismGuards.js';
import { type Instance, parseAddress } from './state/instance.js';
import { type StepContext, withStepContext } from './validation/stepContext.js';

/** An instance as an earlier version of the machines left it. */
export interface OldInstance {
  readonly machine: string;
  readonly key: string;
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: StateValue;
  /** The instance's context, in the shape that the earlier version used. */
  readonly context: any;
  readonly output?: unknown;
  readonly error?: unknown;
  /** For each history state, the ids of the states to return to. */
  readonly history?: { readonly [id: string]: readonly string[] };
}

/**
 * Converts an instance of version `from` to this version. The function must be deterministic. Every
 * server runs it when the instance gets its next event, and for each read until then. Clients run
 * it while the log uses an older version of the machines than they do.
 */
export type Migrate = (old: OldInstance, from: number) => OldInstance;

export interface MachineRelease {
  /** The version number, which is 1 or higher. */
  readonly version: number;
  readonly machines: ReadonlyMap<string, HostedMachine>;
  /** Converts the states of earlier versions. If undefined, they are used unchanged. */
  readonly migrate: Migrate | undefined;
  /** The `traps` option of `replicate`; see `areTrapsEnabled`. */
  readonly traps: boolean | undefined;
}

export class Releases {
  readonly newest: MachineRelease;
  readonly #byVersion: ReadonlyMap<number, MachineRelease>;

  /** `releases` must have at least one version of the machines, and be sorted newest first. */
  constructor(releases: readonly MachineRelease[]) {
    this.newest = releases[0]!;
    this.#byVersion = new Map(releases.map((release) => [release.version, release]));
  }

  all(): readonly MachineRelease[] {
    return [...this.#byVersion.values()];
  }

  has(version: number): boolean {
    return this.#byVersion.has(version);
  }

  /** Returns the machines of this version. Throws {@link CannotApply} if this server lacks them. */
  get(version: number): MachineRelease {
    const release = this.#byVersion.get(version);
    if (release !== undefined) return release;
    const versions = [...this.#byVersion.keys()].toReversed().join(' and ');
    const isNewer = version > this.newest.version;
    const remedy = isNewer
      ? 'start it with the newer code'
      : `replicate() needs \`before\`, which is version ${version}`;
    throw new CannotApply(
      'RAFT_VERSION',
      `the log is at version ${version} of the machines, and this server has ${versions}: ` +
        remedy,
    );
  }
}

/** Returns the state of an instance, migrated to `release`. Errors from `migrate` propagate. */
export function migratedStateOf(
  release: MachineRelease,
  instance: Pick<Instance, 'address' | 'text' | 'release'>,
  stepContext: StepContext,
): PackedState {
  const { address, text, release: from } = instance;
  return migrateState(release, { address, state: parseState(text), from }, stepContext);
}

/** A state, its instance's address, and the version of the machines that produced it. */
export interface VersionedState {
  readonly address: string;
  readonly state: PackedState;
  readonly from: number;
}

/** Migrates a state from an older version to `release`. Errors from `migrate` propagate. */
export function migrateState(
  release: Omit<MachineRelease, 'machines'>,
  { address, state, from }: VersionedState,
  stepContext: StepContext,
): PackedState {
  const { migrate, version, traps } = release;
  if (from >= version || migrate === undefined) return state;
  const { machine, key } = parseAddress(address);
  const { value, context, output, error, ...statusAndHistory } = state;
  const old: OldInstance = {
    machine,
    key,
    ...statusAndHistory,
    value: value as StateValue,
    context: unpack(context, 'context'),
    ...(output === undefined ? {} : { output: unpack(output, 'output') }),
    ...(error === undefined ? {} : { error: unpack(error, 'error') }),
  };
  const run = () => packMigrated(migrate(old, from));
  const shouldUseTraps = areTrapsEnabled(traps, stepContext.isSimulated);
  return withStepContext(stepContext, shouldUseTraps ? () => withTraps(run) : run);
}

function packMigrated(migrated: OldInstance): PackedState {
  const { status, value, context, output, error, history } = migrated;
  return {
    status,
    value: pack(value, 'the value of a migrated state'),
    context: pack(context, 'the context of a migrated state'),
    ...(output === undefined ? {} : { output: pack(output, 'output') }),
    ...(error === undefined ? {} : { error: pack(error, 'error') }),
    ...(history === undefined ? {} : { history }),
  };
}
