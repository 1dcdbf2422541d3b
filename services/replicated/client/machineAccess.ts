/** `actor`, `list`, `count` and `changes`, for a client with or without the machines' code. */

import type { AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { copyValue } from '../../../actors/basics/copyValue.js';
import { Deadline } from '../../../actors/client/deadline.js';
import type { ReadOptions } from '../../../actors/server.js';
import { systemClock } from '../../../actors/time/clock.js';
import { sleep } from '../../../actors/time/retry.js';
import { type ChartOutline } from '../../platform/operations/admin/chartOutline.js';
import { keyHashOf } from '../model/state/feeds.js';
import { parseAddress } from '../model/state/instance.js';
import { type InstanceView, resolveAddress } from '../model/state/instanceCommand.js';
import type { WireChange } from '../reads/feeds/readFeed.js';
import { assertKnownStates } from '../reads/listing/knownStates.js';
import { type ScanFilter, validateFilter } from '../reads/listing/listFilter.js';
import { type InstanceCounts, listLimitMax } from '../reads/listing/scanInstances.js';
import {
  type Migrations,
  publicAddressOf,
  publicNameOf,
  storedNameOf,
} from '../step/machineVersions.js';
import { checkListOptions, type PageOptions } from './checkOptions.js';
import { type BatchingConnection, withBatching } from './directConnection.js';
import type { FeedChange, FeedOptions, FeedPage } from './feedTypes.js';
import type { ActorConnection } from './followChanges.js';
import { FeedReader } from './followFeed.js';
import { decodeCursor, encodeCursor } from './listCursor.js';
import { countInstances, type ListedState, listInstances } from './listInstances.js';
import {
  type ReplicatedLogic,
  type ReplicatedLogicOptions,
  replicatedLogic,
} from './replicatedLogic.js';
import { sendRequest } from './sendRequest.js';
import { storeMigration } from './storeMigration.js';

/** The machines by their names in the code. */
type KnownMachines = ReadonlyMap<string, Pick<ReplicatedLogicOptions, 'hosted' | 'machine'>>;

/** Returns the charts that a machine's instances may have, or those of all machines. */
type ChartsOf = (machine: string | undefined) => readonly ChartOutline[];

/** How many instances of a page are migrated at a time. */
const migrationsAtOnce = 128;
/** Previews of migrations hold up the client's process for about this many ms at a time. */
const previewSliceMs = 10;

/** Replaces the states that await their migration. Omits an instance that was removed meanwhile. */
async function withMigrations(
  connection: BatchingConnection,
  states: readonly ListedState[],
  deadline: Deadline<ReadOptions>,
): Promise<readonly ListedState[]> {
  const byAddress = new Map(states.map((state) => [state.address, state]));
  const pending = states.filter((state) => state.awaitsMigration).map((state) => state.address);
  while (pending.length > 0) {
    const [batch, options] = [pending.splice(0, migrationsAtOnce), deadline.nextOptions()];
    const stored = await Promise.all(
      batch.map((it) => storeMigration(connection, parseAddress(it), options)),
    );
    for (const [position, address] of batch.entries()) {
      const view: InstanceView | undefined =
        stored[position] ??
        (await sendRequest(connection, 'query', parseAddress(address), deadline.nextOptions()));
      if (view === undefined) byAddress.delete(address);
      else byAddress.set(address, { ...view, address });
    }
  }
  return [...byAddress.values()];
}

function assertPageLimit(limit: number): void {
  if (!Number.isInteger(limit) || limit < 1 || limit > listLimitMax)
    throw new RangeError(`limit: ${limit} is not an integer from 1 to ${listLimitMax}`);
}

export class MachineAccess {
  readonly #versionCode: Migrations;
  readonly #machines: KnownMachines;
  readonly #chartsOf: ChartsOf;

  constructor(versionCode: Migrations, machines: KnownMachines, chartsOf: ChartsOf) {
    this.#chartsOf = chartsOf;
    this.#versionCode = versionCode;
    this.#machines = machines;
  }

  actor(
    connection: ActorConnection,
    name: string,
    key: string,
    isTolerant: boolean | undefined,
  ): ReplicatedLogic<AnyStateMachine> {
    const { machine } = resolveAddress({ machine: name, key }, this.#machines);
    return replicatedLogic({
      connection,
      ...machine,
      key,
      versionCode: this.#versionCode,
      isTolerant,
    });
  }

  async list(connection: ActorConnection, options: PageOptions = {}) {
    checkListOptions('list', options);
    const { limit = 100, cursor, ...rest } = options;
    assertPageLimit(limit);
    if (cursor !== undefined && typeof cursor !== 'string')
      throw new RangeError('cursor must come from the previous page');
    const [filter, readOptions] = this.#toStoredFilter(rest);
    const clock = connection.clock ?? systemClock();
    const deadline = new Deadline(clock, readOptions);
    // A local read cannot wait for the log, so it takes the server's previews.
    const isStored = readOptions.consistency !== 'local';
    const query = { ...filter, limit, after: decodeCursor(filter, cursor), isStored };
    const {
      states,
      next,
      warning: _,
      ...flags
    } = await listInstances(connection, query, readOptions);
    const current = await withMigrations(withBatching(connection, clock), states, deadline);
    const instances: { machine: string; key: string; snapshot: AnyMachineSnapshot }[] = [];
    let sliceEndMs = clock.monotonicMs() + previewSliceMs;
    for (const state of current) {
      const { machine, key } = publicAddressOf(this.#versionCode, state.address);
      // During a deploy, the cluster may have instances of a machine that this code lacks.
      if (!this.#machines.has(machine)) continue;
      const snapshot = this.actor(connection, machine, key, true).resolve(state.snapshot, state);
      instances.push({ machine, key, snapshot });
      if ((state.release ?? 1) >= this.#versionCode.version || clock.monotonicMs() < sliceEndMs)
        continue;
      await sleep(clock, 0, readOptions.signal);
      sliceEndMs = clock.monotonicMs() + previewSliceMs;
    }
    return { instances, cursor: next && encodeCursor(filter, next), ...flags };
  }

  async count(connection: ActorConnection, options: PageOptions = {}): Promise<InstanceCounts> {
    checkListOptions('count', options);
    const { orderBy: _orderBy, order: _order, ...unordered } = options;
    const [filter, readOptions] = this.#toStoredFilter(unordered);
    const counts = await countInstances(connection, filter, readOptions);
    const byMachine = Object.entries(counts.byMachine).map(
      ([name, count]) => [publicNameOf(this.#versionCode, name), count] as const,
    );
    return { ...counts, byMachine: Object.fromEntries(byMachine) };
  }

  async *changes(
    connection: ActorConnection,
    options: FeedOptions,
  ): AsyncGenerator<FeedPage<AnyMachineSnapshot>, void> {
    checkListOptions('changes', options);
    const { machine: name, limit = 100 } = options;
    assertPageLimit(limit);
    const { hosted } = resolveAddress({ machine: name, key: 'any' }, this.#machines).machine;
    const resolve = ({ state, release: machinesVersion = 1, ...change }: WireChange) => {
      const { key = '', keyHash = keyHashOf(key) } = change;
      const snapshot =
        state &&
        this.actor(connection, name, key, true).resolve(state, { release: machinesVersion });
      const stateFields = snapshot && { snapshot, machinesVersion: machinesVersion };
      return { ...change, keyHash, ...stateFields } as FeedChange<AnyMachineSnapshot>;
    };
    const reader = new FeedReader(connection, { ...options, machine: hosted.name, limit });
    for await (const page of reader.pages()) yield { ...page, changes: page.changes.map(resolve) };
  }

  #toStoredFilter(given: PageOptions): readonly [ScanFilter, ReadOptions] {
    const [filter, readOptions] = validateFilter(given, this.#machines);
    if (filter.state !== undefined) assertKnownStates(filter, this.#chartsOf(filter.machine));
    const machine = filter.machine && storedNameOf(this.#versionCode, filter.machine);
    return [copyValue({ ...filter, machine }), readOptions];
  }
}
