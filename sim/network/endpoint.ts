/** One process's end of the simulated network. */
import { Subject } from '../../actors/observing/rxjsImports.js';
import type { Handshake } from '../../actors/transport/handshake.js';
import type { Forwarded, TransportNotice } from '../../actors/transport/transport.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Message } from '../../machines/state/messages.js';
import type { ConnectionEnd, SimulatedConnection } from './connection.js';

/** Minimum latency, in ms. Up to 1 ms of jitter is added, except to handshakes. */
export const latencyMs = 1;

export class Endpoint implements ConnectionEnd {
  readonly messages$ = new Subject<Message>();
  readonly pieces$ = new Subject<ServerId>();
  readonly endings$ = new Subject<ServerId>();
  readonly notices$ = new Subject<TransportNotice>();
  readonly forwarded$ = new Subject<Forwarded>();
  readonly clients$ = new Subject<Forwarded>();
  readonly number: number;
  /** Calls `run` as soon as the process can handle input. */
  readonly hear: (run: () => void) => void;
  readonly connections: SimulatedConnection[] = [];
  /** The processes that have dialed this one and completed the handshake. */
  readonly admitted = new Set<Endpoint>();
  isOpen = false;
  /** Undefined until the endpoint opens. */
  handshake: Handshake | undefined;

  constructor(number: number, hear: (run: () => void) => void) {
    this.number = number;
    this.hear = hear;
  }

  /** Stops sending and receiving, and breaks the inbound connections. */
  close(): void {
    this.isOpen = false;
    for (const connection of this.connections.splice(0)) connection.end();
  }
}
