/**
 * Finds the nodes of a source and their roles. A read-only user may not run INFO or CLUSTER SLOTS,
 * so HELLO and redirects stand in for them.
 */
import { type Address, parseAddress } from '../../../actors/transport/address.js';
import { CliError } from '../../cliError.js';
import { assertNoError, type RedisConnection } from '../client/redisClient.js';
import { itemsOf, textOf } from '../client/resp.js';
import { pageTimeoutMs } from './readCollection.js';
import { slotNames } from './stagingKey.js';

/** Returns a section of INFO, or else the fields of HELLO as lines of `hello_name:value`. */
async function describe(node: RedisConnection, section: string): Promise<string> {
  const [info] = await node.send([['INFO', section]], pageTimeoutMs);
  if (info!.type !== 'error') return textOf(info);
  const [hello] = await node.send([['HELLO', '2']], pageTimeoutMs);
  if (hello!.type === 'error') assertNoError(node.address, info!);
  return itemsOf(hello)
    .map((item, index) => (index % 2 === 0 ? `hello_${textOf(item)}:` : `${textOf(item)}\n`))
    .join('');
}

/** The state of a replica's link to its primary. A primary counts as `up`. */
export async function replicationLinkOf(
  node: RedisConnection,
): Promise<'up' | 'down' | 'neverUp' | 'unknown'> {
  const info = await describe(node, 'replication');
  if (info.includes('hello_role:replica')) return 'unknown';
  if (info.includes('master_link_down_since_seconds:-1')) return 'neverUp';
  return info.includes('master_link_status:down') ? 'down' : 'up';
}

interface SlotOwner extends Address {
  readonly slots: string;
}

/**
 * Returns the primaries of a Redis cluster, and its slot assignment as a comparable string. Returns
 * undefined if `node` alone serves all keys.
 */
export async function clusterNodes(
  node: RedisConnection,
): Promise<{ readonly primaries: readonly Address[]; readonly layout: string } | undefined> {
  const info = await describe(node, 'cluster');
  const isCluster = /cluster_enabled:1|hello_mode:cluster/u.test(info);
  if (!isCluster || info.includes('cluster_serves_all_keys:1')) return undefined;
  const ranges = (await listedOwners(node)) ?? (await redirectedOwners(node));
  if (ranges === undefined) return undefined;
  const primaries = new Map(ranges.map(({ host, port }) => [`${host} ${port}`, { host, port }]));
  const layout = ranges.map(({ slots, host, port }) => `${slots} ${host} ${port}`).sort();
  return { primaries: [...primaries.values()], layout: layout.join() };
}

/** Returns the reply of CLUSTER SLOTS, or undefined if the user may not run it. */
async function listedOwners(node: RedisConnection): Promise<readonly SlotOwner[] | undefined> {
  const [reply] = await node.send([['CLUSTER', 'SLOTS']], pageTimeoutMs);
  if (textOf(reply).startsWith('NOPERM')) return undefined;
  assertNoError(node.address, reply!);
  return itemsOf(reply).map((range) => {
    const [first, last, primary] = itemsOf(range);
    const [host, port] = itemsOf(primary).map(textOf);
    return {
      slots: `${textOf(first)}-${textOf(last)}`,
      ...nodeAddress(host!, port!, node.address),
    };
  });
}

/** Reads a key of every slot, to see the redirects. Returns undefined if there are none. */
async function redirectedOwners(node: RedisConnection): Promise<readonly SlotOwner[] | undefined> {
  const commands = slotNames().map((name) => ['TYPE', name]);
  const replies = await node.send(commands, pageTimeoutMs);
  if (replies.every(({ type }) => type !== 'error')) return undefined;
  return replies.map((reply, slot) => {
    if (textOf(reply).startsWith('NOPERM'))
      throw new CliError('to find the nodes of the source, its user needs +cluster|slots');
    const redirect = redirectOf(textOf(reply), node.address);
    if (redirect === undefined) assertNoError(node.address, reply);
    return { slots: String(slot), ...(redirect?.address ?? node.address) };
  });
}

/** Parses a MOVED error of the node at `via`. */
export function redirectOf(
  text: string,
  via: Address,
): { readonly slot: number; readonly address: Address } | undefined {
  const [, slot, host, port] = /^MOVED (\d+) (.*):(\d+)$/u.exec(text) ?? [];
  if (slot === undefined) return undefined;
  return { slot: Number(slot), address: nodeAddress(host!, port!, via) };
}

/** Parses a node address reported by the node at `via`. A missing host means the host of `via`. */
function nodeAddress(host: string, port: string, via: Address): Address {
  if (host === '' || host === '?') return { host: via.host, port: Number(port) };
  return parseAddress(`${host}:${port}`) ?? { host, port: Number(port) };
}
