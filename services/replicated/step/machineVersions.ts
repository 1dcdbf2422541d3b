/**
 * Holds the versions of the machines that a server can run. The log determines which version
 * applies to an entry.
 */

import type { EventObject, StateValue } from 'xstate';
import { CannotApply } from '../../../actors/applying/stateMachine.js';
import { maxOf } from '../../../machines/basics/arrays.js';
import { type Extension, fieldsOf, type Packed, pack, unpack } from '../model/packing/pack.js';
import { withActors } from '../model/packing/packExtensions.js';
import {
  type PackedActor,
  type PackedMachineState,
  type PackedState,
  parseState,
  sessionIdOf,
} from '../model/packing/packedState.js';
import { keepingIdentity, watchShared, withSharedObjects } from '../model/packing/sharedObjects.js';
import type { FeedSettings } from '../model/state/feeds.js';
import { type Instance, parseAddress } from '../model/state/instance.js';
import { inSandbox } from '../sandbox/sandbox.js';
import type { StepContext } from '../sandbox/stepContext.js';
import type { HostedMachine } from './evaluation/hostedMachine.js';
import type { ExplicitCause } from './workflows.js';

/** The state of an instance that was written by an earlier version of the machines. */
export interface OldInstance<Name extends string = any, Context = any> {
  readonly machine: Name;
  readonly key: string;
  readonly status: 'active' | 'done' | 'error' | 'stopped';
  readonly value: StateValue;
  /** The instance's context, in the shape that the earlier version used. */
  readonly context: Context;
  readonly output?: unknown;
  readonly error?: unknown;
  /** For each history state, the ids of the states to return to. */
  readonly history?: { readonly [id: string]: readonly string[] };
  /**
   * The invoked and spawned actors by id; absent if there are none. A child that `migrate` leaves
   * out of this object is stopped, and started anew if the new chart invokes it. If the result has
   * no `children`, they stay as they are.
   */
  readonly children?: { readonly [id: string]: OldChild };
}

/** A child of an {@link OldInstance}. */
export interface OldChild {
  /** The name of the child's logic in `setup({ actors })`. */
  readonly src: string;
  /** The child's status. `migrate` cannot change it. */
  readonly status: OldInstance['status'];
  /** The child's state value. Absent unless the child is a machine. */
  readonly value?: StateValue;
  readonly context?: any;
  readonly history?: OldInstance['history'];
  readonly children?: OldInstance['children'];
}

/**
 * Converts an instance of version `from` to this version. After an upgrade, the leader runs it for
 * each instance, and stores the result. It also runs in checks, to read an instance that is not
 * converted yet, and in a client whose version is newer than the cluster's. An instance that skips
 * versions first passes through their `migrate`, as far as `before` has them.
 */
export type Migrate = (old: OldInstance, from: number) => OldInstance;

/** Converts a value that version `from` has made. It must have no side effects. */
export type ConvertPayload<T = unknown> = (old: any, from: number) => T;

/** The payloads of one machine and its children whose meaning a version has changed. */
export interface PayloadMigrations {
  /** Converts the input of `start`. */
  readonly input?: ConvertPayload;
  /** Converts events, by their old type. */
  readonly events?: { readonly [type: string]: ConvertPayload<EventObject> };
  /** Converts what children take, save and return, by their name in `setup` or inline `id`. */
  readonly actors?: {
    readonly [name: string]: {
      readonly [Part in 'input' | 'output' | 'error' | 'checkpoint']?: ConvertPayload;
    };
  };
}

/** The part of a version of the machines that converts the states of earlier versions. */
export interface Migrations {
  /** The version number, which is 1 or higher. */
  readonly version: number;
  /** Converts states that earlier machine versions wrote. If undefined, they are used unchanged. */
  readonly migrate: Migrate | undefined;
  /** Converts the payloads of earlier versions, by the stored name of their machine. */
  readonly payloads?: ReadonlyMap<string, PayloadMigrations>;
  /** Set in a client without the code. Unless it is `versioned`, `version` is that of the log. */
  readonly withoutCode?: 'versioned' | 'unversioned';
  /** Whether to detect nondeterminism by running the first step of each kind twice. */
  readonly traps: boolean | undefined;
  /** The version that was given as `before`. */
  readonly earlier?: Migrations | undefined;
  /** The stored names of the machines that were renamed, by their names in the code. */
  readonly storedNames?: ReadonlyMap<string, string>;
  /** The processor time that one step may use, in ms. */
  readonly stepTimeoutMs?: number;
}

/** One version of the machines, with every option that affects a step. */
export interface VersionCode extends Migrations {
  readonly earlier?: VersionCode | undefined;
  /** The indexed fields of the contexts, by the stored name of their machine. */
  readonly indexes?: ReadonlyMap<string, readonly string[]>;
  readonly feeds?: FeedSettings;
  /** The machines whose instances no event or message creates, by their stored names. */
  readonly explicitMachines?: ReadonlyMap<string, ExplicitCause> | undefined;
  /** The machines for which no option says whether an event may create them without input. */
  readonly observedMachines?: ReadonlySet<string> | undefined;
  /** Whether any machine has `schemas`. */
  readonly hasSchemas?: boolean;
  /** The machines by their stored names, which commands and addresses use. */
  readonly machines: ReadonlyMap<string, HostedMachine>;
  /** How long an instance is retained after it reaches a final state, in ms of log time. */
  readonly finalKeptMs: (address: string) => number;
  readonly stepTimeoutMs: number;
  readonly autoUpgrade?: boolean | undefined;
}

type Names = Pick<Migrations, 'storedNames'>;

/** Returns the name under which the instances of a machine are stored. */
export function storedNameOf({ storedNames }: Names, name: string): string {
  return storedNames?.get(name) ?? name;
}

/** The inverse of {@link storedNameOf}. */
export function publicNameOf({ storedNames }: Names, storedName: string): string {
  for (const [name, stored] of storedNames ?? []) if (stored === storedName) return name;
  return storedName;
}

/** Like `parseAddress`, but returns the name that the machine has in the code of `release`. */
export function publicAddressOf(release: Names, address: string) {
  const { machine, key } = parseAddress(address);
  return { machine: publicNameOf(release, machine), key };
}

/** Returns the versions whose `migrate` converts a state of version `from`, oldest first. */
export function migrationsFrom(
  versionCode: Migrations | undefined,
  from: number,
): readonly Migrations[] {
  if (versionCode === undefined || from >= versionCode.version) return [];
  const earlier = migrationsFrom(versionCode.earlier, from);
  return versionCode.migrate === undefined ? earlier : [...earlier, versionCode];
}

export class CodeVersions {
  /** Set by the development server, which runs its newest machines at any version of the log. */
  isDevelopment = false;
  /** Set by `raftchart dev`: the wall time at which a file of the machines was last saved. */
  editedAtMs = 0;
  readonly newest: VersionCode;
  readonly #byVersion: ReadonlyMap<number, VersionCode>;

  /** `releases` must have at least one version of the machines, and be sorted newest first. */
  constructor(codes: readonly VersionCode[]) {
    this.newest = codes[0]!;
    this.#byVersion = new Map(codes.map((code) => [code.version, code]));
  }

  get hasTimeLimit(): boolean {
    return this.all().some(({ stepTimeoutMs }) => Number.isFinite(stepTimeoutMs));
  }

  /** The time limit of a step that may run the code of several versions, in ms. */
  get upgradeTimeoutMs(): number {
    return maxOf(this.all().map(({ stepTimeoutMs }) => stepTimeoutMs));
  }

  /** Returns the machines that this server would run on a log at this version. */
  codeFor(version: number): VersionCode {
    return (this.isDevelopment ? undefined : this.#byVersion.get(version)) ?? this.newest;
  }

  all(): readonly VersionCode[] {
    return [...this.#byVersion.values()];
  }

  has(version: number): boolean {
    return this.#byVersion.has(version);
  }

  hasMachine(storedName: string): boolean {
    return (
      this.newest.machines.has(storedName) ||
      this.all().some(({ machines }) => machines.has(storedName))
    );
  }

  /** Returns the machines of this version. Throws {@link CannotApply} if this server lacks them. */
  get(version: number): VersionCode {
    const versionCode = this.#byVersion.get(version);
    if (versionCode !== undefined) return versionCode;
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

/** A state, its instance's address, and the version of the machines that produced it. */
export interface VersionedState {
  readonly address: string;
  readonly state: PackedState;
  readonly from: number;
}

export function versionedStateOf({
  address,
  text,
  release: machinesVersion,
}: Pick<Instance, 'address' | 'text' | 'release'>): VersionedState {
  return { address, state: parseState(text), from: machinesVersion };
}

/**
 * Migrates a parsed state to `release`, and restores its shared objects. Errors from `migrate`
 * propagate.
 */
export function migrateState(
  versionCode: Migrations,
  versioned: VersionedState,
  context: StepContext,
): PackedState {
  const { address } = versioned;
  let { from } = versioned;
  let state = withSharedObjects(versioned.state);
  for (const link of migrationsFrom(versionCode, from)) {
    const extension = keepingIdentity(withPlaceholders);
    const findChanged = watchShared(state, extension);
    const migrate = prepareMigration(link, { address, state, from }, extension, context.runsOnce);
    state = inSandbox(context, `migrate ${address}`, migrate);
    // A state of an earlier release has a copy in each place, so no such change suits both.
    const path = findChanged()?.join('.');
    if (path !== undefined) {
      const remedy = 'change a structuredClone of the context, and convert each object only once';
      throw new Error(`migrate changes ${path} in place, which several places share; ${remedy}`);
    }
    from = link.version;
  }
  return state;
}

/**
 * Decodes a state, and returns the function that passes it through one version's `migrate`. A step
 * that every server runs must keep its result, so it leaves `hasAllChildren` off.
 */
export function prepareMigration(
  versionCode: Migrations,
  { address, state, from }: VersionedState,
  extension: Extension | undefined,
  hasAllChildren = false,
): () => PackedState {
  const { migrate } = versionCode;
  const migration = new Migration(state, extension, hasAllChildren);
  const old: OldInstance = { ...publicAddressOf(versionCode, address), ...migration.unpackRoot() };
  return () => migration.packRoot(migrate!(old, from));
}

class ActorPlaceholder {
  readonly number: number;

  constructor(number: number) {
    this.number = number;
  }
}

/** `errors` is the extension for errors. */
export function placeholdersWith(errors?: Extension): Extension {
  return withActors(
    (value) => (value instanceof ActorPlaceholder ? value.number : undefined),
    (number) => new ActorPlaceholder(number),
    errors,
  );
}

export const withPlaceholders: Extension = placeholdersWith();

/** Converts a stored state to the argument of `migrate`, and converts the result back. */
class Migration {
  readonly #state: PackedState;
  readonly #actors: Map<number, PackedActor>;
  readonly #extension: Extension | undefined;
  /** By parent, the running children whose id a later spawn has taken, with their session ids. */
  readonly #shadowed = new Map<number, [string, number][]>();

  constructor(state: PackedState, extension: Extension | undefined, hasAllChildren: boolean) {
    this.#state = state;
    this.#actors = new Map(state.actors?.map((actor) => [actor.number, actor]));
    this.#extension = extension;
    if (!hasAllChildren || state.actors === undefined) return;
    const machines = [state, ...state.actors.map((actor) => actor.state)];
    const listed = new Set(machines.flatMap((it) => it?.childIds?.map(([, n]) => n) ?? []));
    for (const { number, parent, hasEnded } of state.actors) {
      if (hasEnded === true || listed.has(number)) continue;
      if (!this.#shadowed.has(parent)) this.#shadowed.set(parent, []);
      this.#shadowed.get(parent)!.push([sessionIdOf(number), number]);
    }
  }

  unpackRoot(): Omit<OldInstance, 'machine' | 'key'> {
    const { output, error } = this.#state;
    return {
      ...this.#unpackMachine(0, this.#state),
      ...(output === undefined ? {} : { output: unpack(output, 'output', this.#extension) }),
      ...(error === undefined ? {} : { error: unpack(error, 'error', this.#extension) }),
    };
  }

  #unpackMachine(actor: number, { status, value, context, history, childIds }: PackedMachineState) {
    const shadowed = this.#shadowed.get(actor);
    const children = (shadowed ? [...shadowed, ...(childIds ?? [])] : childIds)?.map(
      ([id, number]) => [id, this.#unpackChild(number)],
    );
    return {
      status,
      ...(history === undefined ? {} : { history }),
      value: value as StateValue,
      context: unpack(context, 'context', this.#extension),
      ...(children === undefined ? {} : { children: Object.fromEntries(children) }),
    };
  }

  #unpackChild(number: number): OldChild {
    const { src, state, snapshot } = this.#actors.get(number)!;
    if (state !== undefined) return { src, ...this.#unpackMachine(number, state) };
    const { status, context } = unpack(snapshot, 'snapshot', this.#extension) as OldChild;
    return { src, status, ...(context === undefined ? {} : { context }) };
  }

  packRoot(migrated: OldInstance): PackedState {
    const { status, output, error, history } = migrated;
    const { value, context, ...childIds } = this.#packMachine(0, this.#state, migrated);
    const { actors, lastActor, invocations } = this.#state;
    return {
      status,
      value,
      context,
      ...(output === undefined ? {} : { output: pack(output, 'output', this.#extension) }),
      ...(error === undefined ? {} : { error: pack(error, 'error', this.#extension) }),
      ...(history === undefined ? {} : { history }),
      ...childIds,
      ...(actors === undefined ? {} : { actors: [...this.#actors.values()] }),
      ...(lastActor === undefined ? {} : { lastActor }),
      ...(invocations === undefined ? {} : { invocations }),
    };
  }

  #packMachine(actor: number, oldState: PackedMachineState, migrated: OldInstance | OldChild) {
    const { value, context, children } = migrated;
    const shadowed = new Map(this.#shadowed.get(actor));
    for (const [id, number] of shadowed) if (children?.[id]) this.#packChild(number, children[id]);
    const unknownId = Object.keys(children ?? {}).find(
      (id) => !shadowed.has(id) && oldState.childIds?.some(([childId]) => childId === id) !== true,
    );
    if (unknownId !== undefined) throw new Error(`migrate cannot add the child ${unknownId}`);
    const childIds = oldState.childIds?.filter(([id, number]) => {
      if (children === undefined) return true;
      const child = Object.hasOwn(children, id) ? children[id] : undefined;
      if (child === undefined) endActor(this.#actors, number);
      else this.#packChild(number, child);
      return child !== undefined;
    });
    return {
      value: fieldsOf(pack(value, 'the value of a migrated state')) as Packed,
      context: pack(context, 'the context of a migrated state', this.#extension),
      ...(childIds === undefined || childIds.length === 0 ? {} : { childIds }),
    };
  }

  #packChild(number: number, migrated: OldChild): void {
    const actor = { ...this.#actors.get(number)!, src: String(migrated.src as unknown) };
    if (actor.state !== undefined) {
      const { order: _, history: _history, childIds: _ids, ...keptFields } = actor.state;
      const { history } = migrated;
      const fields = this.#packMachine(number, actor.state, migrated);
      actor.state = { ...keptFields, ...fields, ...(history === undefined ? {} : { history }) };
    } else if (migrated.context !== undefined) {
      const context = pack(migrated.context, `the context of ${actor.id}`, this.#extension);
      actor.snapshot = { ...(actor.snapshot as object), context };
    }
    this.#actors.set(number, actor);
  }
}

/** Stops a stored actor and its descendants. As in XState, no exit actions run. */
export function endActor(actors: Map<number, PackedActor>, number: number): void {
  const { systemId: _, ...actor } = actors.get(number)!;
  if (actor.hasEnded !== true) {
    const { state, snapshot } = actor;
    const stopped =
      state === undefined
        ? { snapshot: { ...(snapshot as object), status: 'stopped' } }
        : { state: { ...state, status: 'stopped' as const } };
    actors.set(number, { ...actor, ...stopped, hasEnded: true });
  }
  for (const child of actors.values()) if (child.parent === number) endActor(actors, child.number);
}
