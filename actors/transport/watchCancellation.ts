/**
 * Lets a port learn that the caller has cancelled a watch. The hook is a symbol property of the
 * request, so wrappers that spread the request keep it, and those that serialize it drop it.
 */
import type { ForwardAnswer, ForwardRequest } from './transport.js';

const hookKey = Symbol('registers how to cancel a watch');

type Register = (cancel: () => void) => void;

/** The response to a cancelled watch. Its type is one that no layer retries. */
export const cancelledResponse: ForwardAnswer = {
  type: 'threw',
  message: 'the watch was cancelled',
};

export function withCancellation(request: ForwardRequest, register: Register): ForwardRequest {
  return Object.assign({}, request, { [hookKey]: register });
}

/** Calls `cancel` if the caller gives the watch up, or has done so. It replaces an earlier one. */
export function whenCancelled(request: ForwardRequest, cancel: () => void): void {
  (Reflect.get(request, hookKey) as Register | undefined)?.(cancel);
}

export const isCancellable = (request: ForwardRequest): boolean => hookKey in request;
