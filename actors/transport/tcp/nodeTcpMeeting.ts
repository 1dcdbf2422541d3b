/**
 * Meeting a server that is to be added: a handshake, and no more.
 */
import type { ServerId } from '../../../machines/entry.js';
import type { Address } from '../address.js';
import type { Newcomer, Transport } from '../transport.js';
import type { TcpStation } from './nodeTcpContext.js';
import { introduce } from './nodeTcpHandshake.js';

/** The callback of `Transport.meet`. */
export type MeetingDone = Parameters<NonNullable<Transport['meet']>>[2];

/** Shakes hands with a server that is to be added, and disconnects. Calls back once. */
export function meetServer(
  station: TcpStation,
  serverId: ServerId,
  address: Address,
  done: MeetingDone,
): void {
  let met: Newcomer | undefined;
  const introduction = station.handshake.firstMeeting(serverId, (newcomer) => {
    met = newcomer;
  });
  const dialed = station.dial(address);
  introduce(dialed, introduction, station.limits.handshakeMs, (objection) => {
    dialed.connection.user = { frame: () => {}, ended: () => {} };
    dialed.connection.close('met');
    if (objection === undefined) done(undefined, met);
    else done(new Error(isCode(objection) ? `it does not answer: ${objection}` : objection));
  });
}

/** Whether `text` is a system error code, such as ECONNREFUSED. */
function isCode(text: string): boolean {
  return /^[A-Z_]+$/u.test(text);
}
