/**
 * Keeps the commands of a forward stream in order. The router sends commands without waiting for
 * responses, and retries a rejected one on a new stream. A cause of rejection, such as a full disk,
 * can end at any moment. If the next command were then accepted, it would overtake the retry.
 *
 * So each end of a stream that has rejected a command rejects all later commands of that stream.
 * A leader's refusal for overload is exempt, because the router does not retry it.
 */
import { isCommandKind } from '../../machines/state/entry.js';
import { isOverloadRefusal } from '../../machines/state/outcome.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

export class RejectionLatch {
  readonly #isEnabled: boolean;
  #rejection: ForwardAnswer | undefined;

  /** A client's stream is exempt, because clients keep it open and sessions order its commands. */
  constructor(isOfClient: boolean) {
    this.#isEnabled = !isOfClient;
  }

  /** Returns the response for a request that must not be processed, or else undefined. */
  rejectionOf({ kind }: ForwardRequest): ForwardAnswer | undefined {
    return this.#rejection !== undefined && isCommandKind(kind) ? this.#rejection : undefined;
  }

  /** Notes the response to a request, and returns it. */
  record({ kind }: ForwardRequest, response: ForwardAnswer): ForwardAnswer {
    const isRetried = response.type === 'notDone' && !isOverloadRefusal(response);
    if (isRetried && this.#isEnabled && isCommandKind(kind)) this.#rejection ??= response;
    return response;
  }
}
