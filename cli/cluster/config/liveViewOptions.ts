/** The command-line options of the live view, the web page that `--http` serves. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { Address } from '../../../actors/transport/address.js';
import type { LiveViewOptions } from '../../../services/operations/monitoring/live/nodeLiveRoutes.js';
import { addressesValue, addressText } from '../../optionValues.js';

export interface LiveViewFlags {
  readonly httpToken?: string | undefined;
  readonly httpHosts?: readonly string[] | undefined;
  readonly httpPeers?: readonly Address[] | undefined;
}

export function addLiveViewOptions(command: Command): void {
  const description = 'secret for the live view, which needs one beyond loopback';
  command
    .addOption(new Option('--http-token <token>', description).env('RAFTCHART_HTTP_TOKEN'))
    .option('--http-hosts <names>', 'host names under which viewers reach it', hostsValue)
    .hook('preAction', () => {
      // Validate here, not in an option parser, whose error message would print the token.
      const { httpToken } = command.opts<LiveViewFlags>();
      if (httpToken && !/^[\w.~-]{16,}$/u.test(httpToken))
        command.error('error: --http-token needs at least 16 letters, digits or any of . _ ~ -');
    });
  if (command.name() === 'start') return;
  const peers = "where viewers reach the other servers' live views, if not at their --http";
  command.option('--http-peers <addresses>', peers, addressesValue);
}

function hostsValue(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  if (names.every((name) => /^[\w.-]+(?::\d+)?$/u.test(name))) return names;
  throw new InvalidArgumentError('Write host names with commas, such as db1.example,db2.example.');
}

export function liveViewOptionsOf(http: Address, flags: LiveViewFlags): LiveViewOptions {
  const { httpToken, httpHosts = [], httpPeers = [] } = flags;
  const url = `http://${addressText(http)}/`;
  return {
    token: httpToken || undefined,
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
