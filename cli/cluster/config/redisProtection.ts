/** Converts the command-line options that secure the Redis port into server options. */
import { tlsFiles } from '../../../actors/transport/tcp/nodeTls.js';
import { assertNoOpenPort } from '../../../services/platform/host/openPorts.js';
import type { KvServerOptions } from '../../../services/platform/host/serverOptions.js';
import { loadRedisUsers } from '../../../services/platform/redis/checkRedisAuth.js';
import { aclFile } from '../../../services/platform/redis/nodeAclFile.js';
import { sha256 } from '../../../services/platform/redis/nodeRedisServer.js';
import { loadRedisTls } from '../../../services/platform/redis/nodeRedisTls.js';
import { CliError } from '../../cliError.js';
import type { RedisProtectionOptions } from '../client/redisOptions.js';
import type { LiveViewFlags } from './liveViewOptions.js';
import { type ProtectionOptions, tlsPathsOf } from './securityOptions.js';

interface CommandOptions extends RedisProtectionOptions, ProtectionOptions, LiveViewFlags {
  readonly http?: object;
  readonly redis?: { readonly host: string };
  readonly machines?: unknown;
  readonly password?: string;
  readonly redisWithoutPassword?: boolean;
}

/** Loads the user and TLS files now. Throws a `CliError` if a server could not start with them. */
export function loadRedisProtection(
  options: CommandOptions,
  hasPort = options.redis !== undefined,
): Pick<KvServerOptions, 'password' | 'acl' | 'redisTls' | 'noPasswordBeyondLoopback'> {
  const { redisTlsCert: cert, redisTlsKey: key = '', redisTlsClientCa: clientCa } = options;
  const protection = {
    password: options.password,
    acl: options.aclFile === undefined ? undefined : aclFile(options.aclFile),
    redisTls: cert === undefined ? undefined : tlsFiles({ cert, key, clientCa }),
    noPasswordBeyondLoopback: options.redisWithoutPassword,
  };
  const kind = options.machines === undefined ? 'Redis' : 'admin';
  try {
    loadRedisUsers({ ...protection, redisHost: options.redis?.host }, sha256);
    if (protection.redisTls !== undefined)
      loadRedisTls(protection.redisTls, () => {}, `${kind} clients`);
    const tokens = { token: options.httpToken, adminToken: options.httpAdminToken };
    assertNoOpenPort(
      { ...protection, tls: tlsPathsOf(options), clientToken: options.clientTokenFile },
      { commandPort: hasPort ? `${kind} port` : undefined, liveView: options.http && tokens },
    );
  } catch (error) {
    const flag = `--${kind.toLowerCase()}-without-password`;
    const message = (error as Error).message.replace('noPasswordBeyondLoopback', flag);
    throw new CliError(message, { cause: error });
  }
  return protection;
}
