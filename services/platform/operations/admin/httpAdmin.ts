/** The administration interface as a client of the routes `POST /actors/<operation>`. */
import { type ActorAdmin, changeOperations, readOperations } from './actorAdmin.js';

/** The part of the platform's `fetch` that the client uses. */
export type PostJson = (
  url: string,
  init: { method: 'POST'; headers: Record<string, string>; body: string },
) => Promise<{ readonly status: number; text(): Promise<string> }>;

/** The server's response to a request that it did not serve. */
export class AdminHttpError extends Error {
  /** 400: invalid request. 401, 403: no access. 404: no actors. 503: the cluster is unavailable. */
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = 'AdminHttpError';
    this.status = status;
  }
}

/** `baseUrl` is the address of the live view. Calls reject with {@link AdminHttpError}. */
export function httpAdmin(baseUrl: string, token: string | undefined, post: PostJson): ActorAdmin {
  const headers = {
    'content-type': 'application/json',
    ...(token && { authorization: `Bearer ${encodeURIComponent(token)}` }),
  };
  const call = async (operation: string, request: object = {}): Promise<unknown> => {
    const url = `${baseUrl.replace(/\/$/u, '')}/actors/${operation}`;
    const response = await post(url, { method: 'POST', headers, body: JSON.stringify(request) });
    const text = await response.text();
    if (response.status !== 200) throw new AdminHttpError(response.status, text.trim());
    return JSON.parse(text);
  };
  const methods = [...readOperations, ...changeOperations].map((operation) => [
    operation,
    (request?: object) => call(operation, request),
  ]);
  return Object.fromEntries(methods) as ActorAdmin;
}
