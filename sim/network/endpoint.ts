/** The network endpoint of one server process. */
import { Subject } from '../../actors/observing/subject.js';
import type { Forwarded, TransportNotice } from '../../actors/transport/transport.js';
import type { Message } from '../../machines/messages.js';
import type { ConnectionEnd, SimulatedConnection } from './connection.js';
import type { PeerVerifier } from './peerIdentity.js';

export class Endpoint implements ConnectionEnd {
  readonly messages$ = new Subject<Message>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  readonly clients$ = new Subject<Forwarded>();
  /** Calls `run` as soon as the process can handle input. */
  readonly hear: (run: () => void) => void;
  readonly connections: SimulatedConnection[] = [];
  isOpen = false;
  /** The peer checks of this process; undefined until the endpoint opens. */
  hands: PeerVerifier | undefined;

  constructor(hear: (run: () => void) => void) {
    this.hear = hear;
  }

  close(): void {
    this.isOpen = false;
    for (const connection of this.connections.splice(0)) connection.end();
  }
}
