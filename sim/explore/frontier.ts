/**
 * The states of one depth in the order of discovery, packed into an array at about 50 bytes each.
 */
import type { ClusterState } from './worlds.js';

export class Frontier {
  #words = new Int32Array(1_024);
  #end = 0;
  #size = 0;
  readonly #servers: number;

  constructor(servers: number) {
    this.#servers = servers;
  }

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#words.byteLength;
  }

  push(stateId: number, { servers, messages, history }: ClusterState): void {
    const end = this.#end + 3 + servers.length + messages.length;
    if (end > this.#words.length) {
      const longer = new Int32Array(Math.max(end, 2 * this.#words.length));
      longer.set(this.#words);
      this.#words = longer;
    }
    let offset = this.#end;
    this.#words[offset++] = stateId;
    this.#words[offset++] = history;
    this.#words[offset++] = messages.length;
    for (const server of servers) this.#words[offset++] = server;
    for (const envelopeId of messages) this.#words[offset++] = envelopeId;
    this.#end = end;
    this.#size++;
  }

  /** Yields each state with its id, in order. */
  *entries(): Generator<{ readonly stateId: number; readonly state: ClusterState }> {
    const words = this.#words;
    for (let offset = 0; offset < this.#end; ) {
      const stateId = words[offset]!;
      const history = words[offset + 1]!;
      const serversStart = offset + 3;
      const messagesStart = serversStart + this.#servers;
      offset = messagesStart + words[serversStart - 1]!;
      const servers = [...words.subarray(serversStart, messagesStart)];
      yield {
        stateId,
        state: { servers, messages: [...words.subarray(messagesStart, offset)], history },
      };
    }
  }
}
