/** One process of a server, as the network sees it. */
import { Subject } from '../../actors/observing/subject.js';
import type { Forwarded, TransportNotice } from '../../actors/transport/transport.js';
import type { Message } from '../../machines/messages.js';
import type { Connection, ConnectionEnd } from './connection.js';
import type { Hands } from './peerIdentity.js';

export class Endpoint implements ConnectionEnd {
  readonly messages$ = new Subject<Message>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  readonly clients$ = new Subject<Forwarded>();
  /** Lets the process hear of something, when it can. */
  readonly hear: (run: () => void) => void;
  /** Those that end here. */
  readonly connections: Connection[] = [];
  isOpen = false;
  /** Whom it talks to; undefined until it opens. */
  hands: Hands | undefined;

  constructor(hear: (run: () => void) => void) {
    this.hear = hear;
  }

  /** Nothing is heard there any more, and nothing said. */
  close(): void {
    this.isOpen = false;
    for (const connection of this.connections.splice(0)) connection.end();
  }
}
