/**
 * Sends cluster-wide RAFTCHART commands to any process that responds. The client starts with the
 * addresses that the operator gave, and learns the other processes' addresses from their reports.
 */
import { isLoopback, parseAddress } from '../../../../actors/transport/address.js';
import type { ShardsReport } from './shardsReport.js';

/** The outcome of one Redis command. */
export type AdminReply =
  /** A successful reply: a bulk string that contains JSON. */
  | { readonly type: 'json'; readonly text: string }
  /** An error reply, with its prefix such as `ERR`. */
  | { readonly type: 'error'; readonly text: string }
  /** The connection failed or timed out, as `text` describes. The command may have run. */
  | { readonly type: 'silent'; readonly text: string };

/** Sends a Redis command to the process at `address`, and calls `done` within `timeoutMs`. */
export type SendAdminCommand = (
  address: string,
  command: readonly string[],
  timeoutMs: number,
  done: (reply: AdminReply) => void,
) => void;

/** Timeouts in ms. A process may wait 4 s for a group, and a plan change has up to three steps. */
const reportTimeoutMs = 10_000;
const requestTimeoutMs = 20_000;

export class AdminClient {
  readonly #send: SendAdminCommand;
  readonly #seedAddresses: readonly string[];
  /** The addresses to try, starting with the process that sent the latest report. */
  #addresses: readonly string[];
  /** The groups of all accepted reports, since a report cannot identify a silent group. */
  readonly #knownGroups = new Set<string>();

  constructor(addresses: readonly string[], send: SendAdminCommand) {
    this.#seedAddresses = addresses;
    this.#addresses = addresses;
    this.#send = send;
  }

  /**
   * Asks the processes for a report, and passes `done` the first one that describes the cluster. If
   * none does, `done` receives any report that arrived, or else an error message.
   */
  fetchReport(done: (report: ShardsReport | string) => void): void {
    const [first, ...others] = this.#addresses;
    const replies = new Map<string, ShardsReport | string>();
    let isFinished = false;
    const finish = (address: string): void => {
      isFinished = true;
      const reply = replies.get(address)!;
      if (typeof reply !== 'string') this.#learnAddresses(address, reply);
      done(reply);
    };
    const requestReport = (address: string): void =>
      this.#send(address, ['RAFTCHART', 'SHARDS'], reportTimeoutMs, (reply) => {
        if (isFinished) return;
        const report = this.#parseReport(address, reply);
        replies.set(address, report);
        if (typeof report !== 'string' && describesCluster(report)) return finish(address);
        if (replies.size > others.length)
          return finish([...replies].find(([, it]) => typeof it !== 'string')?.[0] ?? first!);
        if (replies.size === 1) for (const other of others) requestReport(other);
      });
    requestReport(first!);
  }

  /** Sends a command to the process that sent the latest report. */
  request(command: readonly string[], done: (reply: AdminReply) => void): void {
    const [address = ''] = this.#addresses;
    this.#send(address, command, requestTimeoutMs, (reply) =>
      done(reply.type === 'error' ? { ...reply, text: errorMessage(address, reply.text) } : reply),
    );
  }

  #parseReport(address: string, reply: AdminReply): ShardsReport | string {
    if (reply.type === 'silent') return reply.text;
    if (reply.type === 'error') return errorMessage(address, reply.text);
    const report = parseJson(reply.text) as ShardsReport | undefined;
    if (!Array.isArray(report?.groups)) return `the server at ${address} is not a raftchart server`;
    const isSameCluster = groupIdsOf(report).some((id) => this.#knownGroups.has(id));
    if (isSameCluster || this.#seedAddresses.includes(address)) return report;
    return `the server at ${address} belongs to another cluster`;
  }

  #learnAddresses(address: string, report: ShardsReport): void {
    const learnedAddresses = report.groups
      .flatMap(({ fronts = [] }) => fronts)
      .filter((front) => isUsableFrom(address, front));
    this.#addresses = [...new Set([address, ...this.#addresses, ...learnedAddresses])];
    for (const id of groupIdsOf(report)) this.#knownGroups.add(id);
  }
}

/**
 * Whether a client can use the address `reported`, which it got from the process at `via`. A
 * loopback address from another machine would name an unrelated program on the client's machine.
 */
export function isUsableFrom(via: string, reported: string): boolean {
  const [viaAddress, address] = [parseAddress(via), parseAddress(reported)];
  if (viaAddress === undefined || address === undefined) return false;
  return isLoopback(viaAddress) || !isLoopback(address);
}

/**
 * Whether a report describes the cluster. That is not so if the reporting process can reach no
 * group, or if its own group has not joined the cluster yet.
 */
function describesCluster({ plan, groups }: ShardsReport): boolean {
  return groups.some(({ slots }) => slots !== null && (plan > 0 || slots > 0));
}

function groupIdsOf({ groups }: ShardsReport): string[] {
  return groups.flatMap(({ name, founding }) => (founding ? `${name} ${founding}` : []));
}

function errorMessage(address: string, text: string): string {
  if (!/unknown (?:sub)?command|^ERR type: give/u.test(text)) return text.replace(/^ERR /u, '');
  return `the server at ${address} runs a release without this command; upgrade it first`;
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
