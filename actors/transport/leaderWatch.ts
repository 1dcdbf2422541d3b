/**
 * Learns from the cluster who leads, and whether a client's own server has failed.
 *
 * A frozen server closes no socket, and a client cannot tell it from a slow one. The other servers
 * can. So the client keeps a long poll open at its own server, and one at a *witness*: the leader,
 * or a follower if its own server leads. The own server has failed if:
 *
 * - the leader reports it as silent;
 * - it was the leader, and does not confirm the successor that the witness reports; or
 * - it is still in its handshake when a witness responds, although that was dialed later.
 *
 * A watch lasts as long as the connection to the own server, so no report outlives its use.
 *
 * Limits: the witness must be a seed or have a verified address (`serverAddresses.ts`). Servers
 * before 0.8.0 report no leadership. No server notices a cut between a client and a healthy server.
 * In these cases, the timeouts of `clusterClient.ts` apply.
 */
import type { ServerId } from '../../machines/state/entry.js';
import { decodeReport, encodeLeadershipPoll, type PolledReport } from '../membersFormat.js';
import type { Cancel, Clock } from '../time/clock.js';
import { backoffMs } from '../time/retry.js';
import { type Address, parseAddress } from './address.js';
import type { ClientStream } from './clientStream.js';
import { formatAddress, isSameAddress, type ServerAddresses } from './serverAddresses.js';
import type { ForwardAnswer, ForwardRequest } from './transport.js';

/** A witness is dialed without a report of the own server after this time, in ms. */
const firstReportMs = 250;
/** How long a deposed leader has to show that it runs, and can end its requests itself, in ms. */
const confirmationMs = 100;

export interface LeaderWatchOptions {
  readonly clock: Pick<Clock, 'schedule'>;
  readonly addresses: ServerAddresses;
  /** The connection to the own server. The watch closes it if that server has failed. */
  readonly stream: ClientStream;
  readonly address: Address;
  /** A report that the own server has already given. */
  readonly report: PolledReport | undefined;
  readonly openWitness: (address: Address) => ClientStream;
  /** Called with each report of the own server. */
  readonly onReport: (report: PolledReport, previous: PolledReport | undefined) => void;
}

interface PolledServer {
  readonly stream: ClientStream;
  readonly address: Address;
  report?: PolledReport | undefined;
}

export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  readonly #own: PolledServer;
  #witness: PolledServer | undefined;
  /** The server that has responded at each address. Behind a proxy, no report lists it there. */
  readonly #idsByAddress = new Map<string, ServerId>();
  /** The addresses at which a witness has failed lately. */
  readonly #avoided = new Set<string>();
  readonly #timers = new Set<Cancel>();
  readonly #cancelFirstWait: Cancel;
  #isStopped = false;

  constructor(options: LeaderWatchOptions) {
    const { stream, address, report, clock } = options;
    this.#options = options;
    this.#own = { stream, address, report };
    this.#cancelFirstWait = clock.schedule(firstReportMs, () => {
      // An unverified address has a short handshake timeout of its own.
      if (options.addresses.isUnverified(address)) return;
      if (!stream.isEstablished || report !== undefined) this.#chooseWitness();
    });
    this.#poll(this.#own, undefined);
  }

  /** The latest report of the own server. */
  get report(): PolledReport | undefined {
    return this.#own.report;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelFirstWait();
    for (const cancel of this.#timers) cancel();
    this.#setWitness(undefined);
  }

  #poll(server: PolledServer, known: PolledReport | undefined): void {
    const isOwn = server === this.#own;
    const onResponse = (response: ForwardAnswer): void => {
      if (this.#isStopped || (!isOwn && server !== this.#witness)) return;
      if (isOwn) this.#cancelFirstWait();
      else if (response.type === 'done' && !this.#own.stream.isEstablished)
        return this.#own.stream.close('another server has responded first');
      const report = reportOf(response);
      if (
        report !== undefined &&
        (report.serverId !== undefined || report.index !== known?.index)
      ) {
        this.#poll(server, report);
        this.#onReport(server, report);
      } else if (!isOwn) this.#avoidWitness(server);
      // A joining server knows no members yet, but may be the only one that the client can reach.
      else if (response.type !== 'threw' && !server.stream.isEnded)
        this.#after(backoffMs('background'), () => this.#poll(server, known));
    };
    server.stream.request(leadershipPoll(known, !isOwn), onResponse, true);
  }

  #onReport(server: PolledServer, report: PolledReport): void {
    const previous = server.report;
    server.report = report;
    if (report.serverId !== undefined)
      this.#idsByAddress.set(formatAddress(server.address), report.serverId);
    if (server === this.#own) this.#options.onReport(report, previous);
    else this.#judgeOwnServer(report);
    this.#chooseWitness();
  }

  #judgeOwnServer(witnessed: PolledReport): void {
    const { stream, address, report } = this.#own;
    const [id, term] = [this.#idAt(address), termOf(witnessed)];
    if (id === undefined || term < termOf(report)) return;
    if (witnessed.leadership?.silent.includes(id))
      return stream.close('the leader does not hear from this server');
    if (report?.leaderId !== id || term === termOf(report)) return;
    this.#after(confirmationMs, () => {
      if (termOf(this.#own.report) < term) stream.close('another server has become the leader');
    });
  }

  /** Moves the second poll to the server that will know first of a failure of the own one. */
  #chooseWitness(): void {
    if (this.#isStopped) return;
    const [own, witness] = [this.#own, this.#witness];
    const isEarlierRelease = own.report !== undefined && own.report.serverId === undefined;
    if (isEarlierRelease) return this.#setWitness(undefined);
    const newest = termOf(witness?.report) > termOf(own.report) ? witness!.report : own.report;
    const ownId = this.#idAt(own.address);
    const candidates = this.#options.addresses.alternativesTo(own.address).filter((address) => {
      const id = this.#idAt(address);
      const isUseless =
        id !== undefined && (id === ownId || newest?.leadership?.silent.includes(id));
      return !isUseless && !this.#avoided.has(formatAddress(address));
    });
    const current = witness && candidates.find((it) => isSameAddress(it, witness.address));
    const ranked = current === undefined ? candidates : [current, ...candidates];
    const withId = (id: ServerId | undefined) => ranked.find((it) => this.#idAt(it) === id);
    const seeksLeader = newest?.leaderId !== undefined && newest.leaderId !== ownId;
    const best = (seeksLeader && (withId(newest.leaderId) ?? withId(undefined))) || ranked[0];
    if (best === undefined || best !== current) this.#setWitness(best);
  }

  #setWitness(address: Address | undefined): void {
    const previous = this.#witness;
    this.#witness = address && { address, stream: this.#options.openWitness(address) };
    previous?.stream.close();
    if (this.#witness !== undefined) this.#poll(this.#witness, undefined);
  }

  #avoidWitness({ address }: PolledServer): void {
    this.#avoided.add(formatAddress(address));
    this.#after(backoffMs('background'), () => {
      this.#avoided.delete(formatAddress(address));
      this.#chooseWitness();
    });
    this.#chooseWitness();
  }

  #idAt(address: Address): ServerId | undefined {
    const listed = this.#own.report?.members.find((member) => {
      const parsed = parseAddress(member.address);
      return parsed !== undefined && isSameAddress(parsed, address);
    });
    return this.#idsByAddress.get(formatAddress(address)) ?? listed?.id;
  }

  #after(ms: number, run: () => void): void {
    const cancel = this.#options.clock.schedule(ms, () => {
      this.#timers.delete(cancel);
      run();
    });
    this.#timers.add(cancel);
  }
}

const termOf = (report: PolledReport | undefined): number => report?.leadership?.term ?? 0;

/** Returns a request whose response comes once the server knows more than `known`. */
export function leadershipPoll(known?: PolledReport, isWitness = false): ForwardRequest {
  const [sequence, bytes] = [known?.index ?? 0, encodeLeadershipPoll(known?.leadership, isWitness)];
  return { kind: 'members', sessionId: 0, sequence, firstUnacknowledged: 0, bytes };
}

/** Returns the report in a response, unless it is malformed or has no members. */
export function reportOf(response: ForwardAnswer): PolledReport | undefined {
  if (response.type !== 'done' || response.index === 0) return undefined;
  try {
    const report: PolledReport = { ...decodeReport(response.bytes), index: response.index };
    const { members, leadership = { silent: [] } } = report;
    return members.length > 0 && Array.isArray(leadership.silent) ? report : undefined;
  } catch {
    return undefined;
  }
}
