/**
 * Command-line options that secure the Raft port: TLS, a client token, or explicit trust in the
 * network. `docs/2-guides/operations/security.md` describes the threats that each option addresses.
 */
import type { Command } from 'commander';
import { readSecretFile } from '../../../actors/transport/tcp/nodeSecretFile.js';
import type { TlsOptions } from '../../../actors/transport/tcp/nodeTls.js';
import { CliError } from '../../cliError.js';

export interface ProtectionOptions {
  /** Path of the certificate of the CA that signs the servers' certificates. */
  readonly tlsCa?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  /** Path of the certificate of the CA that signs native (non-Redis) clients. For servers only. */
  readonly tlsClientCa?: string;
  /** Path of the file with the token that native clients must present. */
  readonly clientTokenFile?: string;
  readonly plainTextBeyondLoopback?: boolean;
}

export function addServerProtection(serve: Command): Command {
  serve
    .option('--tls-ca <file>', 'certificate of the CA that signed the servers; turns on TLS')
    .option(
      '--tls-cert <file>',
      'certificate of this server, for the URI raftchart://<cluster>/<id>',
    )
    .option('--tls-key <file>', 'key of that certificate')
    .option(
      '--tls-client-ca <file>',
      'certificate of the CA that signed native clients, if it differs',
    );
  return addCommonOptions(serve);
}

/** Adds the security options of a command that connects to the Raft port as a client. */
export function addClientProtection(command: Command): Command {
  command
    .option('--tls-ca <file>', 'certificate of the CA that signed the servers, if they use TLS')
    .option('--tls-cert <file>', 'certificate of this client, unless it has a token')
    .option('--tls-key <file>', 'key of that certificate');
  return addCommonOptions(command);
}

function addCommonOptions(command: Command): Command {
  const tokenHelp = 'file with the secret of the Raft port; default without TLS: the password';
  const plainTextHelp =
    'allow other machines without TLS: the traffic can be read and altered on its way';
  return command
    .option('--client-token-file <file>', tokenHelp)
    .option('--plain-text-beyond-loopback', plainTextHelp);
}

/** Fails with a usage error if a server has some but not all of the required TLS options. */
export function assertServerTls(options: ProtectionOptions, command: Command): void {
  const { tlsCa, tlsCert, tlsKey, tlsClientCa } = options;
  const hasAnyOption = [tlsCa, tlsCert, tlsKey, tlsClientCa].some((file) => file !== undefined);
  const hasRequiredOptions = [tlsCa, tlsCert, tlsKey].every((file) => file !== undefined);
  if (hasAnyOption && !hasRequiredOptions)
    command.error('error: TLS needs --tls-ca, --tls-cert and --tls-key');
}

/** Fails with a usage error if a client's TLS options conflict. A certificate is optional. */
export function assertClientTls(options: ProtectionOptions, command: Command): void {
  const { tlsCa, tlsCert, tlsKey } = options;
  const isKeyPairIncomplete = (tlsCert === undefined) !== (tlsKey === undefined);
  const isCaMissing = tlsCa === undefined && tlsCert !== undefined;
  if (!isKeyPairIncomplete && !isCaMissing) return;
  command.error('error: TLS needs --tls-ca, and --tls-cert and --tls-key together or a token');
}

/** Returns the paths of the TLS files, or undefined if TLS is off. */
export function tlsPathsOf(options: ProtectionOptions): TlsOptions | undefined {
  const { tlsCa: ca, tlsCert: cert, tlsKey: key, tlsClientCa: clientCa } = options;
  return ca === undefined ? undefined : { ca, cert, key, clientCa };
}

/** Reads a token file. Throws a {@link CliError} if it is unreadable or empty. */
export function readTokenFile(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  let token: string;
  try {
    token = readSecretFile(file);
  } catch (error) {
    const { message } = error as Error;
    throw new CliError(`the client token cannot be read: ${message}`, { cause: error });
  }
  if (token !== '') return token;
  throw new CliError(`the file ${file} is empty; write the token of native clients into it`);
}
