/** Builds the text of INFO: the sections that clients and tools expect, plus `Raftchart`. */
import type { FrontEnd } from '../session.js';
import { redisModeOf } from '../slotMap.js';
import { redisVersion } from '../version.js';

type InfoLine = readonly [name: string, value: string | number];

const allSectionsKeywords = new Set(['default', 'all', 'everything']);

/**
 * Returns the requested sections, given in lower case, or all if none is requested. Clients ignore
 * section titles when they parse the lines, so a duplicate name is prefixed with its section.
 */
export function infoText(frontEnd: FrontEnd, requested: readonly string[]): string {
  const isRequested = (section: string) =>
    requested.length === 0 ||
    requested.some((word) => allSectionsKeywords.has(word) || word === section);
  const usedNames = new Set<string>();
  return sections(frontEnd)
    .filter(([title]) => isRequested(title.toLowerCase()))
    .map(([title, lines]) => {
      const text = lines.map(([name, value]) => {
        const uniqueName = usedNames.has(name) ? `${title.toLowerCase()}_${name}` : name;
        usedNames.add(uniqueName);
        return `${uniqueName}:${value}\r\n`;
      });
      return `# ${title}\r\n${text.join('')}`;
    })
    .join('\r\n');
}

function sections(frontEnd: FrontEnd): readonly (readonly [string, readonly InfoLine[]])[] {
  const status = frontEnd.port.status();
  return [
    ['Server', serverLines(frontEnd)],
    [
      'Clients',
      [
        ['connected_clients', frontEnd.clients.size],
        ['maxclients', frontEnd.limits.clientsMax],
        ['blocked_clients', 0],
      ],
    ],
    ['Memory', memoryLines(frontEnd)],
    ['Persistence', [['loading', 0]]],
    [
      'Stats',
      [
        ['total_connections_received', frontEnd.totals.connections],
        ['total_commands_processed', frontEnd.totals.commands],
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
    ['Cluster', [['cluster_enabled', redisModeOf(frontEnd.port.slots) === 'cluster' ? 1 : 0]]],
    ['Keyspace', keyspaceLines(status)],
    [
      'Raftchart',
      Object.entries(status).map(
        ([name, value]) => [toSingleLine(name), toSingleLine(value)] as const,
      ),
    ],
  ];
}

function serverLines(frontEnd: FrontEnd): readonly InfoLine[] {
  const upSeconds = Math.max(0, Math.floor((frontEnd.port.wallMs() - frontEnd.startedMs) / 1000));
  return [
    ['redis_version', redisVersion],
    ['redis_mode', redisModeOf(frontEnd.port.slots)],
    ['arch_bits', 64],
    ['tcp_port', frontEnd.tcpPort],
    ['uptime_in_seconds', upSeconds],
    ['uptime_in_days', Math.floor(upSeconds / 86_400)],
  ];
}

function memoryLines(frontEnd: FrontEnd): readonly InfoLine[] {
  const { usedBytes: processBytes, residentBytes } = frontEnd.memory();
  // As in Redis, report the figure that counts against the limit. Without one, use the process's.
  const { usedBytes, maxBytes } = frontEnd.port.memory ?? { usedBytes: processBytes, maxBytes: 0 };
  return [
    ['used_memory', usedBytes],
    ['used_memory_human', formatSize(usedBytes)],
    ['used_memory_rss', residentBytes],
    ['maxmemory', maxBytes],
    ['maxmemory_human', formatSize(maxBytes)],
    ['maxmemory_policy', 'noeviction'],
  ];
}

function keyspaceLines(status: Readonly<Record<string, string | number>>): readonly InfoLine[] {
  const { keys, expires } = status;
  if (keys === undefined || keys === 0) return [];
  return [['db0', `keys=${keys},expires=${expires ?? 0},avg_ttl=0`]];
}

const sizeUnits = ['B', 'K', 'M', 'G', 'T', 'P'];

/** Formats a size as Redis does: `0B`, `1.50M`. */
function formatSize(bytes: number): string {
  const power = sizeUnits.findLastIndex((_, exponent) => bytes >= 1024 ** exponent);
  return power < 1 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${sizeUnits[power]}`;
}

const toSingleLine = (value: string | number) => String(value).replaceAll(/[\r\n]+/gu, ' ');
