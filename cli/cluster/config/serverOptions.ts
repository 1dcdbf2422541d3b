/** Options shared by the commands that bootstrap or run one server. */
import { type Command, Option } from 'commander';
import type { ServerId } from '../../../machines/state/entry.js';
import { envVariableName } from '../../environment.js';
import {
  folderValue,
  groupValue,
  listenAddressValue,
  serverIdValue,
  serversValue,
} from '../../optionValues.js';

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

export function addBootstrapOption(command: Command): Command {
  const helpText = 'initialize the data folder, then serve; for the first start only';
  return command.option('--bootstrap', helpText);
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

/**
 * Adds the options of the admin port, at which commands such as `status` reach a server of actors.
 * The store serves those on its Redis port, so each option sets its `--redis` counterpart. Call it
 * before adding a hook that reads those.
 */
export function addAdminPortOptions(serve: Command, addressHelp: string): void {
  const options = [
    new Option('--admin <address>', addressHelp).argParser(listenAddressValue),
    new Option(
      '--admin-without-password',
      'accept those commands from other machines without a password: they have full control',
    ),
    new Option('--admin-tls-cert <file>', 'certificate of the admin port, which then needs TLS'),
    new Option('--admin-tls-key <file>', 'key of that certificate'),
    new Option('--admin-tls-client-ca <file>', 'require certificates of this CA on the admin port'),
  ];
  for (const option of options) serve.addOption(option);
  serve.hook('preAction', () => {
    for (const admin of options) {
      const redisFlag = admin.long!.replace('admin', 'redis');
      // `mapreduce serve` has no such option, since it never hosts the store.
      const redis = serve.options.find(({ long }) => long === redisFlag);
      if (redis !== undefined && serve.getOptionValue('machines') === undefined) {
        refuseOption(serve, admin, redis, 'the store');
        continue;
      }
      if (redis !== undefined) refuseOption(serve, redis, admin, 'replicated actors');
      const name = admin.attributeName();
      const value: unknown = serve.getOptionValue(name);
      if (value !== undefined) serve.setOptionValue(name.replace('admin', 'redis'), value);
    }
  });
}

/** Fails if `wrong` is given. As a variable it may accompany `right`, since an image sets both. */
function refuseOption(serve: Command, wrong: Option, right: Option, kind: string): void {
  const sourceOf = (option: Option) =>
    serve.getOptionValueSource(option.attributeName()) ?? 'default';
  const isVariable = sourceOf(wrong) === 'env';
  if (sourceOf(wrong) === 'default' || (isVariable && sourceOf(right) !== 'default')) return;
  const nameOf = (option: Option) => (isVariable ? envVariableName(option) : option.long!);
  serve.error(`error: a server of ${kind} takes ${nameOf(right)} in place of ${nameOf(wrong)}`);
}
