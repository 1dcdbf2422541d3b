/** Serves the administration interface of replicated actors as `POST /actors/<operation>`. */
import { asError, RaftError } from '../../../../actors/raftError.js';
import { type ActorAdmin, changeOperations, readOperations } from '../../admin/actorAdmin.js';
import type { Route, RouteRequest, RouteResponse } from '../routes.js';
import type { LiveAccess } from './nodeLiveAccess.js';

const bodyBytesMax = 1024 * 1024;

export function actorRoutes(admin: ActorAdmin, access: LiveAccess): [string, Route][] {
  const routeOf = (operation: keyof ActorAdmin, isRepair: boolean): [string, Route] => {
    const route = (request: RouteRequest) =>
      access.rejectionOf(request) ??
      access.originRejectionOf(request.exchange.request) ??
      (isRepair ? access.repairRejectionOf(request.exchange.request) : undefined) ??
      serve(request, (body) => admin[operation]!(body as never));
    return [`/actors/${operation}`, Object.assign(route, { isPost: true as const })];
  };
  return [
    ...readOperations
      .filter((operation) => admin[operation] !== undefined)
      .map((operation) => routeOf(operation, false)),
    ...changeOperations
      .filter((operation) => admin[operation] !== undefined)
      .map((operation) => routeOf(operation, true)),
  ];
}

async function serve(
  { exchange }: RouteRequest,
  call: (body: unknown) => Promise<unknown>,
): Promise<RouteResponse> {
  // A browser lets a page of another origin send this type only after a preflight request, which
  // these routes reject. That prevents request forgery also if a proxy has removed `Origin`.
  if (!/^application\/json\s*(?:;|$)/iu.test(exchange.request.header('content-type') ?? ''))
    return { status: 415, body: 'send the content type application/json\n' };
  const text = await exchange.readBody(bodyBytesMax);
  if (text === undefined) return { status: 413, body: `the limit is ${bodyBytesMax} bytes\n` };
  try {
    const body = JSON.stringify(await call(JSON.parse(text || '{}')));
    return { status: 200, headers: { 'content-type': 'application/json' }, body };
  } catch (error) {
    const isInvalid = error instanceof RangeError || error instanceof SyntaxError;
    if (!isInvalid && !(error instanceof RaftError)) throw error;
    return { status: isInvalid ? 400 : 503, body: `${asError(error).message}\n` };
  }
}
