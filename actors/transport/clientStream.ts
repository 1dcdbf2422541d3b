/** A native client's connection to one server. TCP and the simulator implement it. */
import type { ResponseCallback } from './pendingRequests.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

export interface ClientStream {
  /** Whether the handshake has succeeded. No request is sent before that. */
  readonly isEstablished: boolean;
  readonly isEnded: boolean;
  /** Number of pending requests, excluding watches and background requests. */
  readonly pendingCount: number;
  readonly watchCount: number;
  /** Calls `onResponse` once, asynchronously. */
  request(request: ForwardRequest, onResponse: ResponseCallback, isBackground?: boolean): void;
  /** Fails the pending requests, and passes `reason` to the listener's `onEnd`. */
  close(reason?: string): void;
}

export interface StreamListener {
  onResponse?(): void;
  /** The stream ended, and all of its pending requests were failed. */
  onEnd?(reason: string): void;
}

export interface RequestLimits {
  readonly requestsMax: number;
  readonly watchesMax: number;
  readonly queueBytesMax: number;
}

const watchAdvice = 'watch less, or on another connection';

/** Whether either side made a response with `tooManyWatches`. The wire carries only its text. */
export function isTooManyWatches(response: ForwardAnswer): boolean {
  return response.type === 'notDone' && response.reason.endsWith(watchAdvice);
}

/** Returns the response to a watch that exceeds the limits of its connection. */
export function tooManyWatches({ watchesMax, queueBytesMax }: RequestLimits): ForwardAnswer {
  const limit = `${watchesMax} watches of one connection (watchesMax), or ${queueBytesMax} bytes`;
  return {
    type: 'notDone',
    reason: `${limit}, may wait; ${watchAdvice}`,
  };
}
