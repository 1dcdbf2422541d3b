/** The command-line options of the live view, the web page that `--http` serves. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import type { LiveViewOptions } from '../../../services/platform/operations/monitoring/live/nodeLiveRoutes.js';
import { addressesValue } from '../../optionValues.js';

export interface LiveViewFlags {
  readonly httpToken?: string | undefined;
  readonly httpAdminToken?: string | undefined;
  readonly httpHosts?: readonly string[] | undefined;
  readonly httpPeers?: readonly Address[] | undefined;
}

export function addLiveViewOptions(command: Command): void {
  const description = 'secret for the live view, of at least 16 characters; default: the password';
  command
    .addOption(new Option('--http-token <token>', description).env('RAFTCHART_HTTP_TOKEN'))
    .option(
      '--http-hosts <names>',
      'host names under which viewers reach the live view',
      hostsValue,
    )
    .hook('preAction', () => {
      // Validate here, not in an option parser, whose error message would print the token.
      const { httpToken, httpAdminToken } = command.opts<LiveViewFlags>();
      const tokens = { '--http-token': httpToken, '--http-admin-token': httpAdminToken };
      for (const [flag, token] of Object.entries(tokens)) {
        if (token && !/^[\w.~-]{16,}$/u.test(token))
          command.error(`error: ${flag} needs at least 16 letters, digits or any of . _ ~ -`);
      }
      if (httpToken && httpToken === httpAdminToken)
        command.error('error: --http-admin-token must differ from --http-token');
    });
  if (command.name() === 'start') return;
  const peers = "where viewers reach the other servers' live views, if not at their --http";
  command.option('--http-peers <addresses>', peers, addressesValue);
  const admin = 'secret for changing replicated actors; with --http-token, changes need it';
  command.addOption(
    new Option('--http-admin-token <token>', admin).env('RAFTCHART_HTTP_ADMIN_TOKEN'),
  );
}

function hostsValue(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.every((name) => /^[\w.-]+(?::\d+)?$/u.test(name))) return names;
  throw new InvalidArgumentError('Write host names with commas, such as db1.example,db2.example.');
}

export function liveViewOptionsOf(http: Address, flags: LiveViewFlags): LiveViewOptions {
  const { httpToken, httpAdminToken, httpHosts = [], httpPeers = [] } = flags;
  const url = `http://${addressText(http)}/`;
  return {
    token: httpToken || undefined,
    adminToken: httpAdminToken || undefined,
    hosts: /^[\w.-]+$/u.test(http.host) ? [http.host, ...httpHosts] : httpHosts,
    peers: httpPeers.map((peer) => `http://${addressText(peer)}/`),
    // A URL cannot hold an IPv6 address with a zone.
    url: http.port > 0 && URL.canParse(url) ? url : undefined,
  };
}

/**
 * Returns the live view flags for a server that `start` spawns. The token is not among them,
 * because it is passed in the environment.
 */
export function liveViewArguments({ httpHosts = [], httpPeers = [] }: LiveViewFlags): string[] {
  return [
    ...(httpHosts.length > 0 ? [`--http-hosts=${httpHosts.join()}`] : []),
    ...(httpPeers.length > 0 ? [`--http-peers=${httpPeers.map(addressText).join()}`] : []),
  ];
}
