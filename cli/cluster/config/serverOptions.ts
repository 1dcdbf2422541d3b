/** Options shared by the commands that bootstrap or run one server. */
import { type Command, Option } from 'commander';
import type { ServerId } from '../../../machines/entry.js';
import { folderValue, groupValue, serverIdValue, serversValue } from '../../optionValues.js';

export function addServerCommand(parent: Command, name: string, description: string): Command {
  return parent
    .command(name)
    .description(description)
    .requiredOption('--id <id>', 'id of this server', serverIdValue)
    .requiredOption('--data <folder>', "folder for this server's data", folderValue)
    .option(
      '--cluster <name>',
      'name of the cluster; main/2 is the second Raft group of main',
      groupValue,
      'main',
    );
}

export function requireServersOption(command: Command): Command {
  const helpText = 'all servers and their addresses: s1=host:port,s2=...';
  return command.requiredOption('--servers <list>', helpText, serversValue);
}

/** Adds `--bootstrap` and its alias `--found`. Either sets the option `bootstrap`. */
export function addBootstrapOption(command: Command): Command {
  return command
    .option('--bootstrap', 'initialize the data folder, then serve; for the first start only')
    .addOption(new Option('--found', 'alias of --bootstrap').implies({ bootstrap: true }));
}

interface ServerListOptions {
  readonly id: ServerId;
  readonly servers?: Readonly<Record<ServerId, string>>;
}

/** Fails with a usage error if `--servers` is given but does not include this server. */
export function assertListedInServers(
  { id, servers = {} }: ServerListOptions,
  command: Command,
): void {
  const listedIds = Object.keys(servers);
  if (listedIds.length === 0 || listedIds.includes(id)) return;
  command.error(`error: --servers names ${listedIds.join(', ')}, but not this server, ${id}`);
}
