/** The network of a golden script. It holds each message until the script delivers or drops it. */
import type { Message } from '../../../machines/state/messages.js';
import type { ClientPacket } from './goldenClient.js';

/** A message in flight. A client's call has no recipient until the script names one. */
export interface Packet {
  readonly from: string;
  readonly to: string | undefined;
  readonly content: Message | ClientPacket;
}

/** Selects all messages of a link, or only the oldest or the newest. */
export type MessageSelection = 'all' | 'oldest' | 'newest';

export class GoldenNetwork {
  #inFlight: readonly Packet[] = [];
  /** The last delivered message of each link. */
  readonly #delivered = new Map<string, Packet>();

  send(packet: Packet): void {
    this.#inFlight = [...this.#inFlight, packet];
  }

  /** Removes and returns the selected messages, in sending order. Throws if there are none. */
  take(from: string, to: string | undefined, selection: MessageSelection): readonly Packet[] {
    const matches = (packet: Packet) =>
      packet.from === from && (to === undefined || (packet.to ?? to) === to);
    const all = this.#inFlight.filter(matches);
    const selected = { all, oldest: all.slice(0, 1), newest: all.slice(-1) }[selection];
    if (selected.length === 0) {
      throw new Error(`no message in flight from ${from} to ${to ?? 'any server'}`);
    }
    return this.#remove(selected);
  }

  /** Removes and returns all messages that have a recipient. Throws if there are none. */
  takeAll(): readonly Packet[] {
    const all = this.#inFlight.filter(({ to }) => to !== undefined);
    if (all.length === 0) throw new Error('no message in flight');
    return this.#remove(all);
  }

  /** Removes and returns the oldest message that `matches`, if any. */
  takeOldest(matches: (packet: Packet) => boolean): Packet | undefined {
    const oldest = this.#inFlight.find(matches);
    return oldest && this.#remove([oldest])[0];
  }

  /** Duplicates the messages in flight on a link. */
  double(from: string, to: string): void {
    const packets = this.take(from, to, 'all');
    for (const packet of [...packets, ...packets]) this.send({ ...packet });
  }

  loseAll(): void {
    this.#inFlight = [];
  }

  noteDelivery(packet: Packet, to: string): void {
    this.#delivered.set(`${packet.from} ${to}`, packet);
  }

  /** Returns the last delivered message of a link. Throws if there is none. */
  lastDelivery(from: string, to: string): Packet {
    const packet = this.#delivered.get(`${from} ${to}`);
    if (packet === undefined) throw new Error(`nothing came from ${from} to ${to} before`);
    return packet;
  }

  #remove(packets: readonly Packet[]): readonly Packet[] {
    this.#inFlight = this.#inFlight.filter((packet) => !packets.includes(packet));
    return packets;
  }
}
