/**
 * A stream of requests over a TCP connection of its own, so that a command never delays a
 * heartbeat: the dialer's end, for servers that forward and for clients.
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
 * A stream that never opened: for servers that nobody knows, and for transports that are not open.
 */
export const unopenedStream: ForwardStream = {
  request: (_request, answer) => answerLater(answer, answers.notConnected),
  close: () => {},
};

/** Whom a stream tells how it fares. */
export interface StreamUser {
  /** An answer has come. */
  heard?(): void;
  /** No more can be asked; all that was has been answered. */
  ended?(reason: string): void;
}

/** What is bounded of a stream. */
export interface StreamLimits extends ConnectionLimits {
  readonly requestsMax: number;
  readonly watchesMax: number;
}

/** The answer to a watch that is one too many on its connection. */
export function tooManyWatches({ watchesMax, queueBytesMax }: StreamLimits): ForwardAnswer {
  const most = `${watchesMax} watches of one connection (watchesMax), or ${queueBytesMax} bytes`;
  return { type: 'notDone', reason: `${most}, may wait; watch less, or on another connection` };
}

/** A stream over one connection. */
export class TcpForwardStream implements ForwardStream {
  readonly #connection: Connection;
  readonly #limits: StreamLimits;
  readonly #term: number;
  readonly #user: StreamUser;
  readonly #pending = new PendingAnswers();
  readonly #introduction: Introduction;
  /** What only later releases know: it waits until the other side has said which it runs. */
  readonly #early: Parameters<TcpForwardStream['request']>[] = [];
  #watches = 0;
  #aside = 0;
  #isUp = false;
  #isOver = false;

  /**
   * Requests wait until the other side has let us in. They are meant for the leader of `term`, or
   * for any if that is 0.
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

  /** What it answers from now on is of its own, and of no server. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** How many requests wait for their answers, besides those that may wait for long. */
  get unanswered(): number {
    return this.#pending.size - this.#watches - this.#aside;
  }

  /** How many watches wait for theirs. */
  get watches(): number {
    return this.#watches;
  }

  /** `isAside`: it may stay without an answer for ever, and is not counted. */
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
    const reason = `a request of ${length} bytes does not fit a message of ${messageBytesMax}`;
    queueMicrotask(() => this.#pending.settle(id, { type: 'notDone', reason }));
  }

  /** `reason` is for whoever is told of the end. */
  close(reason = 'closed'): void {
    this.#connection.close(reason);
  }

  /** What waits for long must not stand in the way of what does not. */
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
          throw new WireError(`an answer to request ${id}, which does not wait for one`);
      },
      ended: (reason) => this.#end(reason),
    };
    for (const early of this.#early.splice(0)) this.request(...early);
  }

  #end(reason: string): void {
    this.#isOver = true;
    // Before the handshake was done nothing has left this process.
    for (const [, answer] of this.#early.splice(0)) answerLater(answer, notConnected(reason));
    this.#pending.settleAll(this.#isUp ? answers.streamEnded : notConnected(reason));
    this.#user.ended?.(reason);
  }
}

/** It waits for news of members. */
function isStanding({ kind, sequence }: ForwardRequest): boolean {
  return kind === 'members' && sequence > 0;
}

function notConnected(reason: string): ForwardAnswer {
  return { type: 'notDone', reason: `${answers.notConnected.reason}: ${reason}` };
}

/** Never inside the call that asks. */
export function answerLater(take: TakeAnswer, answer: ForwardAnswer): void {
  queueMicrotask(() => take(answer));
}
