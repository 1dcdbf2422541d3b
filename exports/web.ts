/** `raftchart/web`: an HTTP handler and its client, for using replicated actors from a browser. */

export { RaftError, type RaftErrorCode } from '../actors/raftError.js';
export type { WebClientStatus } from '../services/web/client/subscriptions.js';
export type {
  WebCallOptions,
  WebExecuteOptions,
  WebLogic,
} from '../services/web/client/webLogic.js';
export type { WebSnapshot } from '../services/web/client/webSnapshot.js';
export type {
  AccessRequest,
  AccessRules,
  EmittedRequest,
  View,
  ViewRequest,
  WebRequest,
} from '../services/web/server/access.js';
export type { WebLimits } from '../services/web/server/httpEndpoint.js';
export {
  createWebClient,
  type WebClient,
  type WebClientOptions,
} from '../services/web/webClient.js';
export {
  createWebHandler,
  type WebHandler,
  type WebHandlerOptions,
} from '../services/web/webHandler.js';
