/** `raftchart/web`: an HTTP handler and its client, for using replicated actors from a browser. */

export {
  RaftError,
  type RaftErrorCode,
  type RejectionReason,
  type SchemaIssue,
} from '../actors/raftError.js';
export type { OutcomeType } from '../machines/state/outcome.js';
export type { WebRequest } from '../services/platform/operations/http/httpExchange.js';
export type { ResultOptions } from '../services/replicated/client/resultCall.js';
export type { WebClientStatus } from '../services/replicated/web/client/subscriptions.js';
export type {
  WebCallOptions,
  WebExecuteOptions,
  WebLogic,
} from '../services/replicated/web/client/webLogic.js';
export type { WebSnapshot } from '../services/replicated/web/client/webSnapshot.js';
export type {
  AccessRequest,
  AccessRules,
  EmittedRequest,
  View,
  ViewRequest,
} from '../services/replicated/web/server/access.js';
export type { WebLimits } from '../services/replicated/web/server/httpEndpoint.js';
export {
  createWebClient,
  type WebClient,
  type WebClientOptions,
} from '../services/replicated/web/webClient.js';
export {
  createWebHandler,
  type WebHandler,
  type WebHandlerOptions,
} from '../services/replicated/web/webHandler.js';
