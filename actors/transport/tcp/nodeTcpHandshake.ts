/** Runs the handshake over a TCP connection: one frame in each direction, within a timeout. */
import type { ServerId } from '../../../machines/state/entry.js';
import type { Address } from '../address.js';
import type { DialerHandshake, ProbeCallback } from '../handshake.js';
import {
  decodeHello,
  decodeReply,
  encodeHello,
  encodeReply,
  type Hello,
} from '../handshakeFormat.js';
import type { PeerIdentity } from '../peerIdentity.js';
import type { Newcomer } from '../transport.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import type { TcpContext } from './nodeTcpContext.js';
import type { OutgoingConnection } from './nodeTcpDial.js';

/**
 * Runs the handshake on an outgoing connection. Calls `done` once: with undefined if both sides
 * accepted, otherwise with the reason for the failure. The timeout includes the time to connect.
 */
export function runDialerHandshake(
  { connection, whenIdentified }: OutgoingConnection,
  handshake: DialerHandshake,
  handshakeMs: number,
  done: (rejection: string | undefined, isRefusedByPeer?: boolean) => void,
): void {
  let isRefusedByPeer = false;
  const timer = startHandshakeTimeout(connection, handshakeMs);
  const onEnd = (reason: string) => {
    clearTimeout(timer);
    done(reason, isRefusedByPeer);
  };
  connection.handler = {
    onMessage: () => connection.close('it sent a frame before our hello'),
    onEnd,
  };
  whenIdentified((peerIdentity) => {
    const identityError = handshake.validatePeerIdentity(peerIdentity);
    if (identityError !== undefined) return connection.close(identityError);
    connection.handler = {
      onMessage(body) {
        const reply = decodeReply(body);
        const rejection = handshake.validateReply(reply, peerIdentity);
        isRefusedByPeer = reply.type === 'refused';
        if (rejection !== undefined) return connection.close(rejection);
        clearTimeout(timer);
        connection.completeHandshake();
        done(undefined);
      },
      onEnd,
    };
    connection.writeNow((writer) => encodeHello(writer, handshake.hello()));
  });
}

/**
 * Runs the handshake on an incoming connection. Calls `done` once, with the peer's hello if one
 * arrived, and any rejection reason. `checkCapacity` can reject the peer if there are too many
 * connections.
 */
export function runListenerHandshake(
  connection: TcpConnection,
  context: TcpContext,
  peerIdentity: PeerIdentity,
  checkCapacity: (hello: Hello) => string | undefined,
  done: (hello: Hello | undefined, rejection: string | undefined) => void,
): void {
  const { handshake, limits, partialRequestBudget } = context;
  const timer = startHandshakeTimeout(connection, limits.handshakeMs);
  connection.handler = {
    onMessage(body) {
      const hello = decodeHello(body);
      const capacityError = checkCapacity(hello);
      const reply =
        capacityError === undefined
          ? handshake.replyTo(hello, peerIdentity)
          : ({ type: 'refused', reason: capacityError } as const);
      if (reply.type === 'refused') {
        // Let the peer read the reason and disconnect, until the handshake timeout expires.
        connection.handler = { onMessage: () => {}, onEnd: () => clearTimeout(timer) };
        connection.endWith((writer) => encodeReply(writer, reply));
        return done(hello, reply.reason);
      }
      clearTimeout(timer);
      connection.writeNow((writer) => encodeReply(writer, reply));
      connection.completeHandshake(hello.kind === 'client' ? partialRequestBudget : undefined);
      done(hello, undefined);
    },
    onEnd(reason) {
      clearTimeout(timer);
      done(undefined, reason);
    },
  };
}

function startHandshakeTimeout(connection: TcpConnection, handshakeMs: number): NodeJS.Timeout {
  return setTimeout(() => connection.close(`no handshake within ${handshakeMs} ms`), handshakeMs);
}

/** Connects to a joining server, runs the handshake, and disconnects. Calls back once. */
export function probeJoiningServer(
  context: TcpContext,
  serverId: ServerId,
  address: Address,
  done: ProbeCallback,
): void {
  let joiningServer: Newcomer | undefined;
  const dialer = context.handshake.joinHandshake(serverId, (info) => {
    joiningServer = info;
  });
  const outgoing = context.dial(address);
  runDialerHandshake(outgoing, dialer, context.limits.handshakeMs, (rejection) => {
    outgoing.connection.handler = { onMessage: () => {}, onEnd: () => {} };
    outgoing.connection.close('met');
    if (rejection === undefined) done(undefined, joiningServer);
    else done(new Error(isErrorCode(rejection) ? `it does not answer: ${rejection}` : rejection));
  });
}

/** Whether `text` is a system error code, such as ECONNREFUSED. */
function isErrorCode(text: string): boolean {
  return /^[A-Z_]+$/u.test(text);
}
