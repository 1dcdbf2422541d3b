/** The workloads for the components of deploys, activities and the actors' clients. */
import { type ComponentWorkloads } from '../componentWorkload.js';
import { playBulkRepairs } from './bulkRepairs.js';
import { playEditChains } from './editChains.js';
import { playErasureRounds } from './erasureRounds.js';
import { playPayloadChains } from './payloadChains.js';
import { playProxyClients } from './proxyClients.js';
import { playRecipeOwners } from './recipeOwners.js';
import { playRollingDeploys } from './rollingDeploys.js';
import { playScheduledAttempts } from './scheduledAttempts.js';
import { playSingleEdits } from './singleEdits.js';
import { playWebRequests } from './webRequests.js';

export const deployWorkloads: ComponentWorkloads = {
  bulkRepairs: playBulkRepairs,
  editChains: playEditChains,
  erasureRounds: playErasureRounds,
  payloadChains: playPayloadChains,
  proxyClients: playProxyClients,
  recipeOwners: playRecipeOwners,
  rollingDeploys: playRollingDeploys,
  scheduledAttempts: playScheduledAttempts,
  singleEdits: playSingleEdits,
  webRequests: playWebRequests,
};
