/** Builds the text of INFO: the sections that clients and tools expect, plus `Raftchart`. */
import type { Front } from '../session.js';
import { modeOf } from '../slotMap.js';
import { redisVersion } from '../version.js';

type Line = readonly [name: string, value: string | number];

const everything = new Set(['default', 'all', 'everything']);

/**
 * Returns the requested sections, given in lower case, or all if none is requested. Clients ignore
 * section titles when they parse the lines, so a duplicate name is prefixed with its section.
 */
export function infoText(front: Front, asked: readonly string[]): string {
  const isAsked = (section: string) =>
    asked.length === 0 || asked.some((word) => everything.has(word) || word === section);
  const taken = new Set<string>();
  return sections(front)
    .filter(([title]) => isAsked(title.toLowerCase()))
    .map(([title, lines]) => {
      const text = lines.map(([name, value]) => {
        const own = taken.has(name) ? `${title.toLowerCase()}_${name}` : name;
        taken.add(own);
        return `${own}:${value}\r\n`;
      });
      return `# ${title}\r\n${text.join('')}`;
    })
    .join('\r\n');
}

function sections(front: Front): readonly (readonly [string, readonly Line[]])[] {
  const status = front.port.status();
  return [
    ['Server', serverLines(front)],
    [
      'Clients',
      [
        ['connected_clients', front.clients.size],
        ['maxclients', front.limits.clientsMax],
        ['blocked_clients', 0],
      ],
    ],
    ['Memory', memoryLines(front)],
    ['Persistence', [['loading', 0]]],
    [
      'Stats',
      [
        ['total_connections_received', front.totals.connections],
        ['total_commands_processed', front.totals.commands],
      ],
    ],
    // Every server accepts writes, whatever its Raft role, so it reports itself as a master.
    [
      'Replication',
      [
        ['role', 'master'],
        ['connected_slaves', 0],
      ],
    ],
    ['Cluster', [['cluster_enabled', modeOf(front.port.slots) === 'cluster' ? 1 : 0]]],
    ['Keyspace', keyspaceLines(status)],
    [
      'Raftchart',
      Object.entries(status).map(([name, value]) => [oneLine(name), oneLine(value)] as const),
    ],
  ];
}

function serverLines(front: Front): readonly Line[] {
  const upSeconds = Math.max(0, Math.floor((front.port.wallMs() - front.startedMs) / 1000));
  return [
    ['redis_version', redisVersion],
    ['redis_mode', modeOf(front.port.slots)],
    ['arch_bits', 64],
    ['tcp_port', front.tcpPort],
    ['uptime_in_seconds', upSeconds],
    ['uptime_in_days', Math.floor(upSeconds / 86_400)],
  ];
}

function memoryLines(front: Front): readonly Line[] {
  const { usedBytes: heldBytes, residentBytes } = front.memory();
  // As in Redis, report the figure that counts against the limit. Without one, use the process's.
  const { usedBytes, maxBytes } = front.port.memory ?? { usedBytes: heldBytes, maxBytes: 0 };
  return [
    ['used_memory', usedBytes],
    ['used_memory_human', sizeText(usedBytes)],
    ['used_memory_rss', residentBytes],
    ['maxmemory', maxBytes],
    ['maxmemory_human', sizeText(maxBytes)],
    ['maxmemory_policy', 'noeviction'],
  ];
}

function keyspaceLines(status: Readonly<Record<string, string | number>>): readonly Line[] {
  const { keys, expires } = status;
  if (keys === undefined || keys === 0) return [];
  return [['db0', `keys=${keys},expires=${expires ?? 0},avg_ttl=0`]];
}

const sizeUnits = ['B', 'K', 'M', 'G', 'T', 'P'];

/** Formats a size as Redis does: `0B`, `1.50M`. */
function sizeText(bytes: number): string {
  const power = sizeUnits.findLastIndex((_, at) => bytes >= 1024 ** at);
  return power < 1 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${sizeUnits[power]}`;
}

const oneLine = (value: string | number) => String(value).replaceAll(/[\r\n]+/gu, ' ');
