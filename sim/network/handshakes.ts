/**
 * Runs the production handshake between simulated processes, in its wire format. A handshake takes
 * no time. It happens when a process opens, and again with the first message that needs one.
 */
import {
  type DialerHandshake,
  Handshake,
  type ProbeCallback,
} from '../../actors/transport/handshake.js';
import {
  decodeHello,
  decodeReply,
  encodeHello,
  encodeReply,
} from '../../actors/transport/handshakeFormat.js';
import { plainTextIdentity } from '../../actors/transport/peerIdentity.js';
import type {
  Newcomer,
  Reach,
  TransportNotice,
  TransportOptions,
} from '../../actors/transport/transport.js';
import { ByteWriter } from '../../actors/wire/bytes.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { VirtualClock } from '../time/virtualClock.js';
import type { ActiveFaults } from './activeFaults.js';
import { type Endpoint, latencyMs } from './endpoint.js';

export interface HandshakesOptions {
  readonly clock: VirtualClock;
  readonly activeFaults: ActiveFaults;
  readonly ids: readonly ServerId[];
  readonly endpoints: readonly (Endpoint | undefined)[];
}

const writer = new ByteWriter();

export class Handshakes {
  /**
   * Whether each server persists the store ids that it learns in handshakes. If false, the network
   * remembers them, as if all servers had met and saved them before the run.
   */
  areTold = false;
  /** Whether a handshake carries the time of its sender. */
  carriesTime = false;
  readonly #options: HandshakesOptions;
  readonly #firstStoreIds: Record<ServerId, string> = {};

  constructor(options: HandshakesOptions) {
    this.#options = options;
  }

  /** Gives an endpoint its identity and dials its peers. Other protocols may omit any option. */
  open(endpoint: Endpoint, given: Partial<TransportOptions>): void {
    const { clock, ids } = this.#options;
    const serverId = ids[endpoint.number]!;
    const { storeId = serverId, knownStores = {}, wallMs } = given;
    this.#firstStoreIds[serverId] ??= storeId;
    const options: TransportOptions = {
      clusterId: 'simulated',
      servers: Object.fromEntries(ids.map((id) => [id, id])),
      ...given,
      serverId,
      storeId,
      knownStores: this.areTold ? knownStores : this.#firstStoreIds,
      wallMs: this.carriesTime ? wallMs : undefined,
    };
    endpoint.handshake = new Handshake(options, (notice) => this.#notify(endpoint, notice));
    if (this.areTold) clock.schedule(2 * latencyMs, () => this.#dialAll(endpoint));
    else if (this.#firstStoreIds[serverId] === storeId) this.#introduce(endpoint);
  }

  /** Sets the members. Every connection of the endpoint then needs a new handshake. */
  reach(endpoint: Endpoint, reach: Reach): void {
    endpoint.handshake?.knownServers.setMembership(reach);
    endpoint.admitted.clear();
    for (const other of this.#options.endpoints) other?.admitted.delete(endpoint);
  }

  /** Whether `from` has a connection to `to`, or gets one by a handshake. */
  connects(from: Endpoint, to: Endpoint): boolean {
    if (from === to || to.admitted.has(from)) return true;
    const dialer = from.handshake!.dialerHandshake('raft', this.#options.ids[to.number]!);
    if (exchange(dialer, to) !== undefined) return false;
    to.admitted.add(from);
    return true;
  }

  /** Probes the server `to`, which is about to join. */
  meet(local: Endpoint, to: number, done: ProbeCallback): void {
    const { clock, ids, endpoints } = this.#options;
    clock.schedule(2 * latencyMs, () => {
      const remote = endpoints[to];
      const isCut = this.#isCut(local.number, to);
      if (!local.isOpen) return;
      local.hear(() => {
        if (isCut || !remote?.isOpen) return done(new Error('it does not answer'));
        let newcomer: Newcomer | undefined;
        const dialer = local.handshake!.joinHandshake(ids[to]!, (info) => (newcomer = info));
        const rejection = exchange(dialer, remote);
        if (rejection === undefined) done(undefined, newcomer);
        else done(new Error(rejection));
      });
    });
  }

  #dialAll(local: Endpoint): void {
    for (const remote of this.#options.endpoints) {
      if (remote === local || !local.isOpen || !remote?.isOpen) continue;
      if (!this.#isCut(local.number, remote.number)) this.connects(local, remote);
    }
  }

  /** Makes a server known to the running servers that have not seen its store yet. */
  #introduce(local: Endpoint): void {
    const { ids, endpoints } = this.#options;
    for (const remote of endpoints) {
      if (remote?.isOpen && !remote.handshake!.knownServers.featureLevels.has(ids[local.number]!))
        this.connects(local, remote);
    }
  }

  #isCut(a: number, b: number): boolean {
    const { activeFaults } = this.#options;
    return activeFaults.stops(a, b) || activeFaults.stops(b, a);
  }

  #notify(endpoint: Endpoint, notice: TransportNotice): void {
    const { clock, activeFaults, ids } = this.#options;
    const deliver = () => endpoint.isOpen && endpoint.hear(() => endpoint.notices$.next(notice));
    if (notice.type === 'metStore' && !this.areTold) return;
    if (notice.type !== 'removed') return void deliver();
    const peer = ids.indexOf(notice.peer);
    clock.schedule(latencyMs, () => activeFaults.stops(peer, endpoint.number) || deliver());
  }
}

/** Exchanges the two frames of a handshake. Returns the reason for a rejection, if any. */
function exchange(dialer: DialerHandshake, listener: Endpoint): string | undefined {
  writer.reset();
  encodeHello(writer, dialer.hello());
  const reply = listener.handshake!.replyTo(decodeHello(writer.finish()));
  writer.reset();
  encodeReply(writer, reply);
  return dialer.validateReply(decodeReply(writer.finish()), plainTextIdentity);
}
