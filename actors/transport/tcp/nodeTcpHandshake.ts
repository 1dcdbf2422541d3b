/** Runs the handshake over a TCP connection: a hello, perhaps a challenge, and a reply. */
import type { ServerId } from '../../../machines/state/entry.js';
import type { Address } from '../address.js';
import type { DialerHandshake, ProbeCallback } from '../handshake.js';
import {
  decodeChallenge,
  decodeHello,
  decodeReply,
  encodeChallenge,
  encodeHello,
  encodeReply,
  type HandshakeReply,
  type Hello,
} from '../handshakeFormat.js';
import type { PeerIdentity } from '../peerIdentity.js';
import type { Newcomer } from '../transport.js';
import { Challenge, createNonce } from './nodeChallenge.js';
import type { TcpConnection } from './nodeTcpConnection.js';
import type { TcpContext } from './nodeTcpContext.js';
import type { OutgoingConnection } from './nodeTcpDial.js';

/**
 * Runs the handshake on an outgoing connection. Calls `done` once: with undefined if both sides
 * accepted, otherwise with the reason for the failure. The timeout includes the time to connect.
 */
export function runDialerHandshake(
  outgoing: OutgoingConnection,
  handshake: DialerHandshake,
  handshakeMs: number,
  done: (rejection: string | undefined, isRefusedByPeer?: boolean) => void,
): void {
  const { connection, whenIdentified } = outgoing;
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
    const onReply = (reply: HandshakeReply, hasProof: boolean): void => {
      const rejection = handshake.validateReply(reply, { ...peerIdentity, hasProof });
      isRefusedByPeer = reply.type === 'refused';
      if (rejection !== undefined) return connection.close(rejection);
      clearTimeout(timer);
      connection.lacksProof = !hasProof;
      connection.completeHandshake();
      done(undefined);
    };
    sendHello(outgoing, handshake.hello(), onReply);
  });
}

/** Sends the hello, answers the listener's challenge if there is one, and passes the reply on. */
function sendHello(
  { connection, secrets = [], redial }: OutgoingConnection,
  plainHello: Hello,
  onReply: (reply: HandshakeReply, hasProof: boolean) => void,
): void {
  const awaitReply = (hasProof: boolean): void =>
    awaitFrame(connection, (body) => onReply(decodeReply(body), hasProof));
  const sendPlainHello = (): void => {
    awaitReply(false);
    connection.writeNow((writer) => encodeHello(writer, plainHello));
  };
  if (secrets.length === 0) return sendPlainHello();
  const hello = { ...plainHello, token: '', nonce: createNonce() };
  awaitFrame(connection, (body) => {
    const [nonce] = decodeChallenge(body) ?? [];
    if (nonce === undefined) {
      const reply = decodeReply(body);
      if (redial === undefined || !asksForToken(reply)) return onReply(reply, false);
      redial();
      return sendPlainHello();
    }
    const challenge = new Challenge(secrets, hello, nonce);
    awaitFrame(connection, (proofs) =>
      awaitReply(challenge.isListenerProved(decodeChallenge(proofs) ?? [], hello)),
    );
    connection.writeNow((writer) => encodeChallenge(writer, challenge.dialerProofs()));
  });
  connection.writeNow((writer) => encodeHello(writer, hello));
}

/** A missing token and a wrong one have the same cause, so the text decides. */
function asksForToken(reply: HandshakeReply): boolean {
  return reply.type === 'refused' && reply.reason.startsWith('a client needs a token');
}

function awaitFrame(connection: TcpConnection, onMessage: (body: Uint8Array) => void): void {
  connection.handler = { ...connection.handler, onMessage };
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
  const { handshake, limits, partialRequestBudget, secrets } = context;
  const timer = startHandshakeTimeout(connection, limits.handshakeMs);
  const replyTo = (hello: Hello, hasProof: boolean): void => {
    const capacityError = checkCapacity(hello);
    const reply =
      capacityError === undefined
        ? handshake.replyTo(hello, { ...peerIdentity, hasProof })
        : ({ type: 'refused', reason: capacityError } as const);
    if (reply.type === 'refused') {
      // Let the peer read the reason and disconnect, until the handshake timeout expires.
      connection.handler = { onMessage: () => {}, onEnd: () => clearTimeout(timer) };
      connection.endWith((writer) => encodeReply(writer, reply));
      return done(hello, reply.reason);
    }
    clearTimeout(timer);
    connection.lacksProof = !hasProof;
    connection.writeNow((writer) => encodeReply(writer, reply));
    connection.completeHandshake(hello.kind === 'client' ? partialRequestBudget : undefined);
    done(hello, undefined);
  };
  connection.handler = {
    onMessage(body) {
      const hello = decodeHello(body);
      if (hello.nonce === undefined || secrets.length === 0) return replyTo(hello, false);
      const nonce = createNonce();
      awaitFrame(connection, (frame) => {
        const proofs = new Challenge(secrets, hello, nonce).listenerProofs(
          decodeChallenge(frame) ?? [],
          handshake.identityFor(hello.kind),
        );
        connection.writeNow((writer) => encodeChallenge(writer, proofs));
        replyTo(hello, proofs.length > 0);
      });
      connection.writeNow((writer) => encodeChallenge(writer, [nonce]));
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
