/** Writes the manual's list of Redis commands from the command table. */

import { redisCommands } from '../../services/kv/redis/commands/commandTable.js';
import { withSubcommands } from '../../services/platform/redis/commands/command.js';
import type { RedisCommand } from '../../services/platform/redis/session.js';

const introduction = `\`npm run reference\` generates this page from the command table.
[Redis clients](../../2-guides/store/redis.md) describes the differences from Redis, and
[security](../../2-guides/operations/security.md#users) the categories.
Upper-case words are literal.
\`[]\` marks an optional part, \`{}\` a group, \`|\` alternatives and \`...\` repetition.`;

export function redisCommandsPage(): string {
  const commands = withSubcommands(redisCommands).filter(({ run }) => run !== undefined);
  const sections = [...new Set(commands.map(({ group }) => group))].map((group) => {
    const lines = commands.filter((command) => command.group === group).map(describe);
    return `## ${group}\n\n${lines.toSorted().join('\n')}\n`;
  });
  return ['# Redis commands\n', `${introduction}\n`, ...sections].join('\n');
}

function describe({ name, syntax, summary, categories }: RedisCommand): string {
  const usage = `${name.replace('|', ' ').toUpperCase()} ${syntax}`.trim();
  return `- \`${usage}\`: ${summary} (${categories.map((word) => `@${word}`).join(' ')})`;
}
