/** Command-line options that secure the Redis port: users and TLS, for servers and for clients. */

import { type Command, Option } from 'commander';
import type { ClientTlsOptions } from './redisClient.js';

export interface RedisProtectionOptions {
  readonly aclFile?: string;
  readonly redisTlsCert?: string;
  readonly redisTlsKey?: string;
  readonly redisTlsClientCa?: string;
}

const serverOptions = [
  ['aclFile', '--acl-file', "users and their rights, in the format of Redis's ACL file"],
  ['redisTlsCert', '--redis-tls-cert', 'certificate for Redis clients, who must then use TLS'],
  ['redisTlsKey', '--redis-tls-key', 'key of that certificate'],
  [
    'redisTlsClientCa',
    '--redis-tls-client-ca',
    'require certificates of this CA from Redis clients',
  ],
] as const;

/** Adds the options that secure the Redis port to a command that runs servers. */
export function addRedisProtection(command: Command): Command {
  for (const [, flag, description] of serverOptions) command.option(`${flag} <file>`, description);
  return command.hook('preAction', () => {
    const { redisTlsCert, redisTlsKey, redisTlsClientCa } = command.opts<RedisProtectionOptions>();
    const usesTls = (redisTlsCert ?? redisTlsKey ?? redisTlsClientCa) !== undefined;
    const kind = command.getOptionValue('machines') === undefined ? 'Redis' : 'admin';
    const flag = `--${kind.toLowerCase()}-tls`;
    if (usesTls && (redisTlsCert === undefined || redisTlsKey === undefined))
      command.error(`error: TLS for ${kind} clients needs ${flag}-cert and ${flag}-key`);
  });
}

/** Converts the Redis security options back to arguments, to pass them to a server process. */
export function redisProtectionArguments(options: RedisProtectionOptions): readonly string[] {
  return serverOptions.flatMap(([name, flag]) =>
    options[name] === undefined ? [] : `${flag}=${options[name]}`,
  );
}

/**
 * Adds the options of a command that connects to a Redis port. Before the action runs, `tls` is
 * replaced by the loaded certificates, so that the action's options are a `RedisAccess`.
 */
export function addRedisLogin(command: Command): Command {
  const fileOption = (name: string, description: string): Option =>
    new Option(`--tls-${name} <file>`, description).env(
      `RAFTCHART_CLIENT_TLS_${name.toUpperCase()}`,
    );
  return command
    .addOption(new Option('--user <name>', 'user of the ACL file').env('RAFTCHART_USER'))
    .option('--tls', "connect with TLS, and trust the system's CAs")
    .addOption(fileOption('ca', 'connect with TLS, and trust this CA'))
    .addOption(fileOption('cert', 'certificate of this client, if the servers require one'))
    .addOption(fileOption('key', 'key of that certificate'))
    .hook('preAction', async () => {
      const options = command.opts<ClientTlsOptions>();
      if ((options.tlsCert === undefined) !== (options.tlsKey === undefined))
        command.error('error: --tls-cert and --tls-key must be given together');
      if ((options.tls ?? options.tlsCa ?? options.tlsCert) === undefined) return;
      const { loadClientTls } = await import('./redisClient.js');
      command.setOptionValue('tls', loadClientTls(options));
    });
}
