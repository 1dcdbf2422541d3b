/** Defines the subcommands of `raftchart member` and their help. */
import type { Command } from 'commander';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Actions } from '../../actions.js';
import { groupValue, serverIdValue, serversValue } from '../../optionValues.js';
import type { MemberOptions } from './member.js';

type Addresses = Readonly<Record<ServerId, string>>;

const newServerHelp = 'id and address of a server started with "raftchart serve --join"';

export function addMemberCommands(
  raftchart: Command,
  actions: Actions,
  addConnectOptions: (command: Command) => Command,
): void {
  const member = raftchart
    .command('member')
    .description('show or change the members of a running cluster');
  const addSubcommand = (name: string, description: string): Command =>
    addConnectOptions(member.command(name).description(description))
      .option('--json', 'print the final membership as one JSON document')
      .option(
        '--group <name>',
        'only this group, such as main/2, with its own addresses; default: all groups ' +
          'of the affected server',
        groupValue,
      );
  addSubcommand('list', 'list the members and their replication lag').action(
    (options: MemberOptions) => actions.listMembers(options),
  );
  addSubcommand('add', 'add a server: it catches up as a learner, and then votes')
    .argument('<id=host:port>', newServerHelp, serversValue)
    .action((add: Addresses, options: MemberOptions) => actions.changeMembers({ add }, options));
  addSubcommand('remove', 'remove a server permanently; its id cannot be reused')
    .argument('<id>', 'the server to remove', serverIdValue)
    .action((id: ServerId, options: MemberOptions) =>
      actions.changeMembers({ remove: [id] }, options),
    );
  addSubcommand('replace', 'replace a server, lost or running, with a new one in a single change')
    .argument('<id>', 'the server to remove', serverIdValue)
    .argument('<id=host:port>', newServerHelp, serversValue)
    .action((id: ServerId, add: Addresses, options: MemberOptions) =>
      actions.changeMembers({ add, remove: [id] }, options),
    );
  addSubcommand('move', 'change the address of a server')
    .argument('<id=host:port>', 'the server, and its new address', serversValue)
    .action((move: Addresses, options: MemberOptions) => actions.changeMembers({ move }, options));
}
