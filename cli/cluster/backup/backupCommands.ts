/** Defines the commands `backup`, `restore`, `import` and `export`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { firstGroup } from '../../../services/platform/sharding/admin/groupName.js';
import type { Actions } from '../../actions.js';
import { groupValue, serversValue } from '../../optionValues.js';
import {
  addServerCommand,
  assertListedInServers,
  requireServersOption,
} from '../config/serverOptions.js';
import type { BackupCommandOptions } from './backup.js';
import type { ExportOptions } from './exportKeys.js';
import type { ImportOptions } from './importKeys.js';
import type { RestoreOptions } from './restore.js';

export function addBackupCommands(
  raftchart: Command,
  actions: Actions,
  addConnectOptions: (command: Command) => Command,
): void {
  const clusterCommand = (name: string, description: string): Command =>
    addConnectOptions(raftchart.command(name).description(description));
  clusterCommand('backup', 'write a consistent backup of all groups, while the cluster serves')
    .argument('<file>', 'the file to write; - for standard output', fileValue)
    .option('--verify', 'write nothing: check an existing backup, and describe it')
    .action((file: string, options: BackupCommandOptions) => actions.backup(file, options));
  addRestore(raftchart, actions);
  clusterCommand('import', 'copy the keys of a running Redis or Redis Cluster into the cluster')
    .argument('<source>', 'redis://[[user]:password@]host[:port][/database]; rediss:// for TLS')
    .addOption(matchOption())
    .addOption(
      new Option('--source-password <text>', 'password of the source').env(
        'RAFTCHART_SOURCE_PASSWORD',
      ),
    )
    .option('--source-ca <file>', "certificate authority of the source; default: the system's")
    .option('--source-cert <file>', 'client certificate for the source')
    .option('--source-key <file>', 'private key of that certificate')
    .action((source: string, options: ImportOptions) => actions.importKeys(source, options));
  clusterCommand('export', 'write all keys as commands for "redis-cli --pipe"')
    .argument('[file]', 'the file to write; - for standard output', fileValue, '-')
    .addOption(matchOption())
    .action((file: string, options: ExportOptions) => actions.exportKeys(file, options));
}

function addRestore(raftchart: Command, actions: Actions): void {
  const description = 'bootstrap one server of a new cluster from a backup, without starting it';
  requireServersOption(addServerCommand(raftchart, 'restore', description))
    .argument('<file>', 'the backup; - for standard input', fileValue)
    .option(
      '--place <group:list>',
      'run a group on other servers than --servers: main/2:s4=host:port,s5=...; repeatable',
      placementValue,
    )
    .action((file: string, options: RestoreOptions, command: Command) => {
      const { id, cluster, place = {} } = options;
      if (firstGroup(cluster) !== cluster)
        command.error(`error: --cluster names the whole cluster, such as ${firstGroup(cluster)}`);
      if (!Object.values(place).some((servers) => Object.hasOwn(servers, id)))
        assertListedInServers(options, command);
      return actions.restore(file, options);
    });
}

function matchOption(): Option {
  return new Option('--match <pattern>', 'only the keys that match, as for SCAN');
}

function fileValue(text: string): string {
  if (text === '') throw new InvalidArgumentError('Name a file, or - for a pipe.');
  return text;
}

function placementValue(
  text: string,
  previousPlacements: RestoreOptions['place'],
): RestoreOptions['place'] {
  const [, group, list] = /^([^:=]+):(.*)$/su.exec(text) ?? [];
  if (group === undefined)
    throw new InvalidArgumentError('Name a group and its servers: main/2:s4=127.0.0.1:7104.');
  if (Object.hasOwn(previousPlacements ?? {}, group))
    throw new InvalidArgumentError(`Group ${group} is placed twice.`);
  return { ...previousPlacements, [groupValue(group)]: serversValue(list!) };
}
