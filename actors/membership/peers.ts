/** Derives the transport's peer set from the configurations in the log. */
import {
  type Configuration,
  decodeConfiguration,
  type Member,
} from '../../machines/state/configuration.js';
import type { ServerContext } from '../../machines/state/context.js';
import type { ServerId } from '../../machines/state/entry.js';
import type { Reach } from '../transport/transport.js';

/**
 * Returns the peers: every server in the latest committed configuration or a later one. A server is
 * thus accepted as soon as an entry names it, and dropped once its removal commits. A removed
 * leader stays a peer, at its address in `currentPeers`, until another server is elected.
 */
export function peersOf(
  context: ServerContext,
  currentPeers: Readonly<Record<ServerId, string>> = {},
): Reach {
  const { configuration, leaderId = '' } = context;
  const configurations = activeConfigurations(context).toReversed();
  const members = configurations.flatMap((config) => [...config.outgoing, ...config.members]);
  const [servers, stores] = [fieldById(members, 'address'), fieldById(members, 'storeId')];
  const { level, founding, index } = configuration;
  const leaderAddress = currentPeers[leaderId];
  if (leaderAddress !== undefined) servers[leaderId] ??= leaderAddress;
  const retired = configurations[0]!.retired.filter((id) => !Object.hasOwn(servers, id));
  const committedIndex = configurations[0]!.index;
  return { servers, stores, retired, level, founding, index, committedIndex };
}

/** Returns one field of each member, keyed by server id. Skips members whose field is empty. */
export function fieldById(
  members: readonly Member[],
  field: 'address' | 'storeId',
): Record<ServerId, string> {
  return Object.fromEntries(members.filter((m) => m[field] !== '').map((m) => [m.id, m[field]]));
}

/**
 * Returns the latest configuration and, if it is uncommitted, the previous one. The previous one is
 * always committed, because configurations are appended one at a time.
 */
export function activeConfigurations(context: ServerContext): readonly Configuration[] {
  const { log, snapshot, commitIndex, configuration } = context;
  if (configuration.index <= commitIndex) return [configuration];
  for (let i = configuration.index - 1; i >= log.firstIndex; i--) {
    const entry = log.entryAt(i)!;
    if (entry.kind === 'configuration') return [configuration, decodeConfiguration(i, entry.bytes)];
  }
  return [configuration, snapshot.configuration];
}
