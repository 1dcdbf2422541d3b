/** Runs the handshake over a TCP connection: one frame in each direction, within a timeout. */
import type { Introduction } from '../handshake.js';
import {
  decodeHello,
  decodeReply,
  encodeHello,
  encodeReply,
  type Hello,
} from '../handshakeFormat.js';
import type { Proof } from '../handshakeProof.js';
import type { Connection, ConnectionUser } from './nodeTcpConnection.js';
import type { TcpStation } from './nodeTcpContext.js';
import type { Dialed } from './nodeTcpDial.js';

/**
 * Runs the dialer's side. Calls `done` once: with undefined if both sides accepted, otherwise with
 * the reason for the failure. The timeout includes connecting.
 */
export function introduce(
  { connection, whenProven }: Dialed,
  introduction: Introduction,
  handshakeMs: number,
  done: (objection: string | undefined) => void,
): void {
  const timer = startLimit(connection, handshakeMs);
  const ended = (reason: string) => {
    clearTimeout(timer);
    done(reason);
  };
  connection.user = { frame: () => connection.close('it sent a frame before our hello'), ended };
  whenProven((proof) => {
    const stranger = introduction.objectionToProof(proof);
    if (stranger !== undefined) return connection.close(stranger);
    connection.user = {
      frame(body) {
        const objection = introduction.objectionToReply(decodeReply(body), proof);
        if (objection !== undefined) return connection.close(objection);
        clearTimeout(timer);
        connection.admit();
        done(undefined);
      },
      ended,
    };
    connection.writeNow((writer) => encodeHello(writer, introduction.hello()));
  });
}

/** Outcome of an incoming handshake: the peer's hello if one arrived, and any rejection reason. */
export interface Visit {
  readonly hello: Hello | undefined;
  readonly objection: string | undefined;
}

/** Runs the listener's side. `checkCapacity` may reject the connection. Calls `done` once. */
export function receive(
  connection: Connection,
  station: TcpStation,
  proof: Proof,
  isFull: (hello: Hello) => string | undefined,
  done: (visit: Visit) => void,
): void {
  const { handshake, limits, unfinished } = station;
  const timer = startLimit(connection, limits.handshakeMs);
  connection.user = {
    frame(body) {
      const hello = decodeHello(body);
      const full = isFull(hello);
      const reply =
        full === undefined
          ? handshake.answer(hello, proof)
          : ({ type: 'refused', reason: full } as const);
      if (reply.type === 'refused') {
        connection.user = leaving(timer);
        connection.endWith((writer) => encodeReply(writer, reply));
        return done({ hello, objection: reply.reason });
      }
      clearTimeout(timer);
      connection.writeNow((writer) => encodeReply(writer, reply));
      connection.admit(hello.kind === 'client' ? unfinished : undefined);
      done({ hello, objection: undefined });
    },
    ended(reason) {
      clearTimeout(timer);
      done({ hello: undefined, objection: reason });
    },
  };
}

function startLimit(connection: Connection, handshakeMs: number): NodeJS.Timeout {
  return setTimeout(() => connection.close(`no handshake within ${handshakeMs} ms`), handshakeMs);
}

/** Lets a rejected peer read the reason and disconnect, until the handshake timeout expires. */
function leaving(timer: NodeJS.Timeout): ConnectionUser {
  return {
    frame: () => {},
    ended: () => clearTimeout(timer),
  };
}
