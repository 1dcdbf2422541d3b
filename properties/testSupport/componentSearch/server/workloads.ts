/** The workloads for the components of a server. */
import type { ComponentWorkload, ComponentWorkloads } from '../componentWorkload.js';
import { playAdmission, playBurst } from './admission.js';
import { playApplier } from './applying.js';
import { playDiskWrites } from './clocks.js';
import { playDecoders } from './formats.js';
import { playLogStores } from './logStores.js';
import { playFileFaults } from './nodeFileFaults.js';
import { playListener, playMessages, playPeers } from './nodeLinks.js';
import { playBackpressure, playFailover, playOffline, playStreams } from './nodeStreams.js';
import { playSnapshots } from './snapshots.js';

const oneOf =
  (...workloads: ComponentWorkload[]): ComponentWorkload =>
  (dice) =>
    dice.pick(workloads)(dice);

export const serverWorkloads: ComponentWorkloads = {
  diskWrites: playDiskWrites,
  overloadControl: oneOf(playAdmission, playBurst),
  applier: playApplier,
  logStores: playLogStores,
  snapshotFiles: playSnapshots,
  fileFaults: playFileFaults,
  wireFormats: playDecoders,
  requestStreams: oneOf(playStreams, playStreams, playBackpressure),
  clientFailover: oneOf(playFailover, playFailover, playOffline),
  peerAdmission: oneOf(playPeers, playListener),
  peerMessages: playMessages,
};
