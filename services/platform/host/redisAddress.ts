/** Chooses the address under which a process's Redis front end is announced to clients. */
import { parseAddress } from '../../../actors/transport/address.js';
import type { KvServerOptions } from './serverOptions.js';

type AddressOptions = Pick<
  KvServerOptions,
  'id' | 'servers' | 'redisHost' | 'redisPort' | 'announce'
>;

/** Matches every spelling of `0.0.0.0` and `::`. */
const wildcard = /^(?:::ffff:)?[0.:]*$/iu;

/**
 * Returns `announce`, or else the address that the front end listens on. A wildcard host is
 * replaced by the Raft address's host, or by loopback if the front end is not reachable there.
 */
export function redisAddressOf(options: AddressOptions): string {
  const { announce, redisHost = '127.0.0.1', redisPort } = options;
  if (announce !== undefined) return announce;
  const host = wildcard.test(redisHost) ? hostForWildcard(options) : redisHost;
  return `${host.includes(':') ? `[${host}]` : host}:${redisPort}`;
}

function hostForWildcard({ id, servers, redisHost = '' }: AddressOptions): string {
  const { host = '' } = parseAddress(servers[id] ?? '') ?? {};
  const isIpv4Only = !/^[0:]*:[0:]*$/u.test(redisHost) && redisHost !== '';
  return wildcard.test(host) || (isIpv4Only && host.includes(':')) ? '127.0.0.1' : host;
}
