/** Bootstraps the data folder of a simulated host, as an initial member or as a joining server. */
import { found, randomName } from '../actors/founding.js';
import { serverRandom } from './chance.js';
import { SectorDisk } from './disks/disk.js';
import type { DiskImage } from './disks/diskRules.js';
import { type Machine, machineStore } from './processOptions.js';
import type { World } from './world.js';

const clusterId = 'simulated';

/**
 * Bootstraps an empty folder. An initial member gets the first log entry; any other server gets
 * only an identity. The store id differs for each `incarnation` of the host.
 */
export function foundFolder<C, R>(
  world: World<C, R>,
  machine: Pick<Machine, 'id' | 'number' | 'disk'>,
  life: number,
  done: () => void,
): void {
  const { id: serverId, number } = machine;
  const { seed, addresses, schedule } = world;
  const random = serverRandom(seed, number + life * 64);
  const servers = Object.fromEntries(Object.entries(addresses).slice(0, schedule.founders));
  const store = machineStore(world, machine);
  const founded = (failure: Error | undefined) => {
    if (failure !== undefined) throw failure;
    store.close(done);
  };
  store.open((error) => {
    if (error !== undefined) throw error;
    if (Object.hasOwn(servers, serverId)) {
      found(store, { clusterId, serverId, servers }, random, founded);
    } else {
      store.found({ clusterId, serverId, storeId: randomName(random) }, 0, [], founded);
    }
  });
}

/** Returns the files of a freshly bootstrapped folder for the given incarnation of a host. */
export function foundedFiles<C, R>(
  world: World<C, R>,
  { id, number }: Pick<Machine, 'id' | 'number'>,
  life: number,
): DiskImage {
  const disk = new SectorDisk((_kind, _file, run) => run(), `new disk of ${id}`);
  foundFolder(world, { id, number, disk }, life, () => {});
  return disk.image();
}
