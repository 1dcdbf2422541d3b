/** The network of a golden script. It holds each message until the script delivers or drops it. */
import type { Message } from '../../../machines/messages.js';
import type { ClientPacket } from './goldenClient.js';

/** A message in flight. A client's call has no recipient until the script names one. */
export interface Packet {
  readonly from: string;
  readonly to: string | undefined;
  readonly content: Message | ClientPacket;
}

/** Selects all messages of a link, or only the oldest or the newest. */
export type Which = 'all' | 'oldest' | 'newest';

export class GoldenNetwork {
  #underWay: readonly Packet[] = [];
  /** The last delivered message of each link. */
  readonly #delivered = new Map<string, Packet>();

  send(packet: Packet): void {
    this.#underWay = [...this.#underWay, packet];
  }

  /** Removes and returns the selected messages, in sending order. Throws if there are none. */
  take(from: string, to: string | undefined, which: Which): readonly Packet[] {
    const isMeant = (packet: Packet) =>
      packet.from === from && (to === undefined || (packet.to ?? to) === to);
    const all = this.#underWay.filter(isMeant);
    const some = { all, oldest: all.slice(0, 1), newest: all.slice(-1) }[which];
    if (some.length === 0) {
      throw new Error(`no message in flight from ${from} to ${to ?? 'any server'}`);
    }
    return this.#taken(some);
  }

  /** Removes and returns all messages that have a recipient. Throws if there are none. */
  takeAll(): readonly Packet[] {
    const all = this.#underWay.filter(({ to }) => to !== undefined);
    if (all.length === 0) throw new Error('no message in flight');
    return this.#taken(all);
  }

  /** Removes and returns the oldest message that `matches`, if any. */
  takeOldest(isMeant: (packet: Packet) => boolean): Packet | undefined {
    const oldest = this.#underWay.find(isMeant);
    return oldest && this.#taken([oldest])[0];
  }

  /** Duplicates the messages in flight on a link. */
  double(from: string, to: string): void {
    const packets = this.take(from, to, 'all');
    for (const packet of [...packets, ...packets]) this.send({ ...packet });
  }

  /** Drops all messages in flight. */
  loseAll(): void {
    this.#underWay = [];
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

  #taken(packets: readonly Packet[]): readonly Packet[] {
    this.#underWay = this.#underWay.filter((packet) => !packets.includes(packet));
    return packets;
  }
}
