/** Bootstraps the data folder of a simulated host, as an initial member or as a joining server. */
import { found, randomName } from '../actors/founding.js';
import { serverRandom } from './chance.js';
import { SectorDisk } from './disks/disk.js';
import type { DiskImage } from './disks/diskRules.js';
import { type HostResources, hostStore } from './processOptions.js';
import type { HostEnvironment } from './world.js';

const clusterId = 'simulated';

/**
 * Bootstraps an empty folder. An initial member gets the first log entry; any other server gets
 * only an identity. The store id differs for each `incarnation` of the host.
 */
export function bootstrapFolder<C, R>(
  world: HostEnvironment<C, R>,
  host: Pick<HostResources, 'id' | 'number' | 'disk'>,
  incarnation: number,
  done: () => void,
): void {
  const { id: serverId, number } = host;
  const { seed, addresses, schedule } = world;
  const random = serverRandom(seed, number + incarnation * 64);
  const servers = Object.fromEntries(Object.entries(addresses).slice(0, schedule.founders));
  const store = hostStore(world, host);
  const onBootstrapped = (failure: Error | undefined) => {
    if (failure !== undefined) throw failure;
    store.close(done);
  };
  store.open((error) => {
    if (error !== undefined) throw error;
    if (Object.hasOwn(servers, serverId)) {
      found(store, { clusterId, serverId, servers }, random, onBootstrapped);
    } else {
      store.found({ clusterId, serverId, storeId: randomName(random) }, 0, [], onBootstrapped);
    }
  });
}

/** Returns the files of a freshly bootstrapped folder for the given incarnation of a host. */
export function bootstrappedFiles<C, R>(
  world: HostEnvironment<C, R>,
  { id, number }: Pick<HostResources, 'id' | 'number'>,
  incarnation: number,
): DiskImage {
  const disk = new SectorDisk((_kind, _file, run) => run(), `new disk of ${id}`);
  bootstrapFolder(world, { id, number, disk }, incarnation, () => {});
  return disk.image();
}
