/** Options of the native client, and validation of the addresses that it may dial. */
import { decodeReport } from '../../membersFormat.js';
import type { MemberStatus } from '../../observing/status.js';
import { type Address, invalidAddressMessage, parseAddress } from '../address.js';
import { plainTextFlaw, validateToken } from './nodeTcpFlaw.js';
import type { TlsSource } from './nodeTls.js';

/** Options of the native client. Sizes are in bytes, times in ms. */
export interface TcpClientOptions {
  /** Seed addresses of some servers, as `host:port`. The client starts with a random one. */
  readonly servers: readonly string[];
  /** The id of the cluster. */
  readonly cluster: string;
  /** TLS settings: the servers' CA, and a client certificate unless `token` is used. */
  readonly tls?: TlsSource;
  /** The secret that the servers are configured with as `clientToken`. */
  readonly token?: string;
  /** Allows unencrypted connections to other machines when `tls` is not set. */
  readonly plainTextBeyondLoopback?: boolean;
  /** Timeout for connecting and completing the handshake. Default: 5,000. */
  readonly handshakeMs?: number;
  /** Minimum delay before dialing the next server after a failure. Default: 20. */
  readonly reconnectMinMs?: number;
  /** Maximum of that delay, which grows with repeated failures. Default: 500. */
  readonly reconnectMaxMs?: number;
  /**
   * Minimum interval between server switches. The client switches when a server responds *not
   * done*, for example because it knows no leader. Default: 1,000.
   */
  readonly stayMs?: number;
  /**
   * Timeout after which a server that responds to no pending request is dropped. Default: 10,000.
   */
  readonly silenceMs?: number;
  /** Limit on unsent bytes. Beyond it, requests get *not done*. Default: 16 MiB. */
  readonly queueBytesMax?: number;
  /** Maximum size of a request or response; must match the servers. Default: 16 MiB. */
  readonly messageBytesMax?: number;
  /** Limit on pending requests. Beyond it, requests get *not done*. Default: 4,096. */
  readonly requestsMax?: number;
  /** Separate limit on pending watches. Beyond it, watches get *not done*. Default: 4,096. */
  readonly watchesMax?: number;
  /**
   * How long servers hold an idle watch (their `watches.holdMs`). Added to `silenceMs` while only
   * watches are pending. Default: 25,000.
   */
  readonly watchHoldMs?: number;
}

/** Returns the voters' addresses in a members report, except those that the options forbid. */
export function advertisedAddresses(report: Uint8Array, options: TcpClientOptions): Address[] {
  return membersIn(report).flatMap(({ address, role }) => {
    const parsed = role === 'voter' ? parseAddress(address) : undefined;
    if (parsed === undefined) return [];
    return plainTextFlaw(options, [['of a server', parsed]]) === undefined ? [parsed] : [];
  });
}

/** Returns no members for a malformed report, so that the known addresses stay in use. */
function membersIn(report: Uint8Array): readonly MemberStatus[] {
  try {
    return decodeReport(report).members;
  } catch {
    return [];
  }
}

/** Validates the options and returns the seed addresses. Throws for invalid options. */
export function parseSeedAddresses(options: TcpClientOptions): Address[] {
  if (options.servers.length === 0) throw new Error('a client needs the address of a server');
  const addresses = options.servers.map((text) => {
    const address = parseAddress(text);
    if (address === undefined) throw new Error(invalidAddressMessage('of a server', text));
    return address;
  });
  const labeledAddresses = addresses.map((address): [string, Address] => ['of a server', address]);
  const error = plainTextFlaw(options, labeledAddresses) ?? validateToken(options.token);
  if (error !== undefined) throw new Error(error);
  return addresses;
}
