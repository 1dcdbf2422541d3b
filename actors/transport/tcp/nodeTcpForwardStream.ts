/**
 * The sending end of a TCP request stream, for forwarding servers and for clients. Each stream has
 * its own connection, so a large command never delays a heartbeat.
 */

import { largePayloadBytesMin } from '../../wire/wire.js';
import { WireError } from '../../wire/wireError.js';
import { decodeAnswer, encodeRequest } from '../forwardFormat.js';
import type { Introduction } from '../handshake.js';
import { answers, PendingAnswers, type TakeAnswer } from '../pendingAnswers.js';
import { levelOf, tooNewFor } from '../requestLevels.js';
import type { ForwardAnswer, ForwardRequest, ForwardStream } from '../transport.js';
import type { Connection } from './nodeTcpConnection.js';
import type { Dialed } from './nodeTcpDial.js';
import { introduce } from './nodeTcpHandshake.js';
import type { ConnectionLimits } from './nodeTcpLimits.js';

/**
 * A stream that fails every request. Used for unknown servers and when the transport is not open.
 */
export const unopenedStream: ForwardStream = {
  request: (_request, answer) => answerLater(answer, answers.notConnected),
  close: () => {},
};

/** Receives the events of a stream. */
export interface StreamUser {
  /** A response arrived. */
  heard?(): void;
  /** The stream ended, and all of its pending requests were failed. */
  ended?(reason: string): void;
}

/** The limits of a request stream. */
export interface StreamLimits extends ConnectionLimits {
  readonly requestsMax: number;
  readonly watchesMax: number;
}

/** Returns the response to a watch that exceeds the limits of its connection. */
export function tooManyWatches({ watchesMax, queueBytesMax }: StreamLimits): ForwardAnswer {
  const most = `${watchesMax} watches of one connection (watchesMax), or ${queueBytesMax} bytes`;
  return { type: 'notDone', reason: `${most}, may wait; watch less, or on another connection` };
}

/** A request stream over one connection. */
export class TcpForwardStream implements ForwardStream {
  readonly #connection: Connection;
  readonly #limits: StreamLimits;
  readonly #term: number;
  readonly #user: StreamUser;
  readonly #pending = new PendingAnswers();
  readonly #introduction: Introduction;
  /** Requests that need a feature level, held until the handshake reveals the peer's level. */
  readonly #early: Parameters<TcpForwardStream['request']>[] = [];
  #watches = 0;
  #aside = 0;
  #isUp = false;
  #isOver = false;

  /**
   * Requests are buffered until the handshake succeeds. They are addressed to the leader of `term`,
   * or to any leader if `term` is 0.
   */
  constructor(
    dialed: Dialed,
    introduction: Introduction,
    limits: StreamLimits,
    term: number,
    user: StreamUser = {},
  ) {
    this.#connection = dialed.connection;
    this.#limits = limits;
    this.#term = term;
    this.#user = user;
    this.#introduction = introduction;
    introduce(dialed, introduction, limits.handshakeMs, (objection) =>
      objection === undefined ? this.#begin() : this.#end(objection),
    );
  }

  /** Whether the stream has ended. Further responses are generated locally. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Number of pending requests, excluding watches and background requests. */
  get unanswered(): number {
    return this.#pending.size - this.#watches - this.#aside;
  }

  /** Number of pending watches. */
  get watches(): number {
    return this.#watches;
  }

  /** A background request may stay pending forever, and does not count as pending. */
  request(request: ForwardRequest, answer: TakeAnswer, isAside = isStanding(request)): void {
    const connection = this.#connection;
    if (connection.isEnded) return answerLater(answer, answers.notConnected);
    if (levelOf(request.kind) > 0 && !this.#isUp) {
      this.#early.push([request, answer, isAside]);
      return;
    }
    const refusal = this.#refusal(request);
    if (refusal !== undefined) return answerLater(answer, refusal);
    const id = this.#pending.add(this.#counted(request.kind, isAside, answer));
    const { bytes } = request;
    const { length } = bytes;
    const isLong = length >= largePayloadBytesMin;
    encodeRequest(connection.beginFrame(), id, this.#term, request, !isLong);
    if (isLong ? connection.endLongFrame(bytes) : connection.endFrame()) return;
    const { messageBytesMax } = this.#limits;
    const reason = `a request of ${length} bytes exceeds the message limit of ${messageBytesMax}`;
    queueMicrotask(() => this.#pending.settle(id, { type: 'notDone', reason }));
  }

  /** `reason` is passed to the listener's `onEnd`. */
  close(reason = 'closed'): void {
    this.#connection.close(reason);
  }

  /** Returns the response for a request that must not be sent. Watches have their own limit. */
  #refusal({ kind }: ForwardRequest): ForwardAnswer | undefined {
    const { featureLevel = Number.POSITIVE_INFINITY } = this.#introduction;
    if (featureLevel < levelOf(kind)) return { type: 'threw', message: tooNewFor('this server') };
    const { requestsMax, watchesMax, queueBytesMax } = this.#limits;
    if (this.#connection.unsentBytes > queueBytesMax) return answers.overloaded;
    if (kind !== 'watch') return this.unanswered < requestsMax ? undefined : answers.overloaded;
    return this.#watches < watchesMax ? undefined : tooManyWatches(this.#limits);
  }

  #counted(kind: ForwardRequest['kind'], isAside: boolean, take: TakeAnswer): TakeAnswer {
    if (kind !== 'watch' && !isAside) return take;
    const count = (one: number) => {
      if (isAside) this.#aside += one;
      else this.#watches += one;
    };
    count(1);
    return (answer) => {
      count(-1);
      take(answer);
    };
  }

  #begin(): void {
    this.#isUp = true;
    this.#connection.user = {
      frame: (body) => {
        const { id, answer } = decodeAnswer(body);
        this.#user.heard?.();
        if (!this.#pending.settle(id, answer))
          throw new WireError(`a response to request ${id}, which is not pending`);
      },
      ended: (reason) => this.#end(reason),
    };
    for (const early of this.#early.splice(0)) this.request(...early);
  }

  #end(reason: string): void {
    this.#isOver = true;
    // If the handshake did not complete, no request was sent, so the outcome is *not done*.
    for (const [, answer] of this.#early.splice(0)) answerLater(answer, notConnected(reason));
    this.#pending.settleAll(this.#isUp ? answers.streamEnded : notConnected(reason));
    this.#user.ended?.(reason);
  }
}

/** Whether the request is a long poll for a membership change. */
function isStanding({ kind, sequence }: ForwardRequest): boolean {
  return kind === 'members' && sequence > 0;
}

function notConnected(reason: string): ForwardAnswer {
  return { type: 'notDone', reason: `${answers.notConnected.reason}: ${reason}` };
}

/** Delivers a response asynchronously. */
export function answerLater(take: TakeAnswer, answer: ForwardAnswer): void {
  queueMicrotask(() => take(answer));
}
