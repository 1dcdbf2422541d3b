/**
 * The methods of every `Client`. They use only the names and outlines of the machines, even in a
 * process that has their code, so that a program behaves in a test as it does with `connect`.
 */

import { copyValue } from '../../../actors/basics/copyValue.js';
import type { CallOptions } from '../../../actors/client/asyncClient.js';
import { Deadline } from '../../../actors/client/deadline.js';
import { systemClock } from '../../../actors/time/clock.js';
import type { ChartOutline } from '../../platform/operations/admin/chartOutline.js';
import { findUnknownState } from '../reads/listing/knownStates.js';
import type { Migrations } from '../step/machineVersions.js';
import type { PageOptions } from './checkOptions.js';
import type { FeedOptions } from './feedTypes.js';
import type { ActorConnection } from './followChanges.js';
import { MachineAccess } from './machineAccess.js';

/** What a client knows of the machines. */
export interface ClientCatalog {
  readonly versionCode: Migrations;
  /** The stored name of each machine, by its name in the code. */
  readonly machines: ReadonlyMap<string, { readonly hosted: { readonly name: string } }>;
  readonly chartsOf: (machine: string | undefined) => readonly ChartOutline[];
  /** Updates the other fields from the servers. A catalog that comes from code never changes. */
  readonly refresh?: (options: CallOptions) => Promise<void>;
}

export function clientMethods(connection: ActorConnection, catalog: ClientCatalog) {
  const { versionCode, machines, chartsOf, refresh } = catalog;
  const access = new MachineAccess(versionCode, machines, chartsOf);
  /** The servers may have got a machine a moment ago, so they decide whether it exists. */
  const accessFor = (name: string): MachineAccess =>
    machines.has(name)
      ? access
      : new MachineAccess(versionCode, new Map([[name, { hosted: { name } }]]), chartsOf);
  /** Reads the names that a filter needs, and returns the filter with the time that remains. */
  const prepare = async (given: PageOptions = {}): Promise<PageOptions> => {
    // `list` and `count` explain what is wrong with such options.
    if (typeof given !== 'object' || given === null) return given;
    const deadline = new Deadline(connection.clock ?? systemClock(), copyValue(given));
    const { machine, state, signal, timeoutMs } = given;
    const isKnown =
      machine !== undefined &&
      machines.has(machine) &&
      findUnknownState(state, chartsOf(machine)) === undefined;
    if (!isKnown) await refresh?.({ signal, timeoutMs });
    return deadline.nextOptions();
  };
  return {
    actor: (name: string, key: string) => accessFor(name).actor(connection, name, key, true),
    list: async (options?: PageOptions) => access.list(connection, await prepare(options)),
    count: async (options?: PageOptions) => access.count(connection, await prepare(options)),
    async *changes(options: FeedOptions) {
      await prepare({ machine: options?.machine, signal: options?.signal });
      yield* access.changes(connection, options);
    },
  };
}
