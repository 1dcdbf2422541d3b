/**
 * Meeting a server that is to be added: a handshake, and no more.
 */
import type { ServerId } from '../../../machines/entry.js';
import type { Address } from '../address.js';
import type { Newcomer, Transport } from '../transport.js';
import type { TcpContext } from './nodeTcpContext.js';
import { runDialerHandshake } from './nodeTcpHandshake.js';

/** The callback of `Transport.meet`. */
export type ProbeCallback = Parameters<NonNullable<Transport['meet']>>[2];

/** Shakes hands with a server that is to be added, and disconnects. Calls back once. */
export function probeJoiningServer(
  context: TcpContext,
  serverId: ServerId,
  address: Address,
  done: ProbeCallback,
): void {
  let joiningInfo: Newcomer | undefined;
  const dialer = context.handshake.joinHandshake(serverId, (info) => {
    joiningInfo = info;
  });
  const outgoing = context.dial(address);
  runDialerHandshake(outgoing, dialer, context.limits.handshakeMs, (rejection) => {
    outgoing.connection.handler = { onMessage: () => {}, onEnd: () => {} };
    outgoing.connection.close('met');
    if (rejection === undefined) done(undefined, joiningInfo);
    else done(new Error(isErrorCode(rejection) ? `it does not answer: ${rejection}` : rejection));
  });
}

/** Whether `text` is a system error code, such as ECONNREFUSED. */
function isErrorCode(text: string): boolean {
  return /^[A-Z_]+$/u.test(text);
}
