/** The workloads for the components of a server. */
import type { ComponentWorkload, ComponentWorkloads } from '../componentWorkload.js';
import { playAdmission, playBurst, playFollowerLag, playLateCommands } from './admission.js';
import { playApplier, playProgressNote, playReducer } from './applying.js';
import { playDiskWrites, playRequestClock, playTimers, playWallClock } from './clocks.js';
import { playDecoders } from './formats.js';
import { playLogStores } from './logStores.js';
import { playFileFaults } from './nodeFileFaults.js';
import { playListener, playMessages, playPeers } from './nodeLinks.js';
import { playBackpressure, playFailover, playOffline, playStreams } from './nodeStreams.js';
import { playSnapshots } from './snapshots.js';
import { playPauses, playProposals, playReads, playWatches } from './waiters.js';

const oneOf =
  (...workloads: ComponentWorkload[]): ComponentWorkload =>
  (dice) =>
    dice.pick(workloads)(dice);

export const serverWorkloads: ComponentWorkloads = {
  serverClocks: oneOf(playWallClock, playTimers, playRequestClock, playDiskWrites),
  serverWaiters: oneOf(playProposals, playReads, playPauses, playWatches),
  overloadControl: oneOf(playAdmission, playBurst, playLateCommands, playFollowerLag),
  applier: oneOf(playApplier, playReducer, playProgressNote),
  logStores: playLogStores,
  snapshotFiles: playSnapshots,
  fileFaults: playFileFaults,
  wireFormats: playDecoders,
  requestStreams: oneOf(playStreams, playStreams, playBackpressure),
  clientFailover: oneOf(playFailover, playFailover, playOffline),
  peerAdmission: oneOf(playPeers, playListener),
  peerMessages: playMessages,
};
