/** The client that `connect` returns, which learns the machines from the servers. */

import type { CallOptions } from '../../../../actors/client/asyncClient.js';
import { flushSenders } from '../../../../actors/client/busySenders.js';
import { Deadline } from '../../../../actors/client/deadline.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { ChartOutline } from '../../../platform/operations/admin/chartOutline.js';
import { readCatalog } from '../../admin/createActorAdmin.js';
import { clientMethods } from '../../client/clientMethods.js';
import type { Client } from '../../clientTypes.js';
import type { RemoteGroups } from './remoteGroups.js';

/** How often the client reads the names of the machines, which a deploy may change, in ms. */
const catalogIntervalMs = 5_000;

export async function machinesClient(
  groups: RemoteGroups,
  connectOptions: CallOptions,
  version?: number,
): Promise<Client> {
  const { clock } = groups;
  const connecting = new Deadline(clock, connectOptions);
  const connection = await groups.connect(connectOptions);
  // A name keeps its meaning after a deploy has renamed its machine.
  const storedNames = new Map<string, string>();
  const known = new Map<string, { readonly hosted: { readonly name: string } }>();
  const withoutCode = version === undefined ? ('unversioned' as const) : ('versioned' as const);
  const versionCode = { version: 1, migrate: undefined, traps: false, storedNames, withoutCode };
  const charts = new Map<string, ChartOutline>();
  const chartsOf = (machine: string | undefined): readonly ChartOutline[] =>
    [...charts].flatMap(([name, chart]) => ((machine ?? name) === name ? chart : []));
  const readNames = async (options?: CallOptions): Promise<void> => {
    const { release, machines } = await readCatalog(connection, options);
    versionCode.version = version ?? release;
    for (const { name, storedName, chart } of machines) {
      charts.set(name, chart);
      storedNames.set(name, storedName);
      known.set(name, { hosted: { name: storedName } });
    }
  };
  let cancelTimer: Cancel | undefined;
  const readNamesLater = (): void => {
    cancelTimer = clock.schedule(catalogIntervalMs, () => {
      readNames().catch(() => {});
      readNamesLater();
    });
  };
  const stop = (): Promise<void> => {
    cancelTimer?.();
    return flushSenders([client], clock)?.then(() => groups.stop()) ?? groups.stop();
  };
  await readNames(connecting.nextOptions());
  readNamesLater();
  const client: Omit<Client, keyof ReturnType<typeof clientMethods>> = {
    clock,
    isTolerant: true,
    isDirect: connection.isDirect === true,
    execute: connection.execute.bind(connection),
    query: connection.query.bind(connection),
    watch: connection.watch.bind(connection),
    groupNames: () => groups.names(),
    connections: () => groups.names().map((name) => groups.connectionTo(name)),
    stop,
    [Symbol.asyncDispose]: stop,
  };
  const catalog = { versionCode, machines: known, chartsOf, refresh: readNames };
  return Object.assign(client, clientMethods(client, catalog)) as unknown as Client;
}
