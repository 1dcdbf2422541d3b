/** Defines the subcommands of `raftchart shards` and their help. */
import { type Command, InvalidArgumentError } from 'commander';
import type { Shards } from '../../../services/shardable/shardRanges.js';
import type { Actions } from '../../actions.js';
import { addressesValue, addressText, groupValue } from '../../optionValues.js';
import type { ShardsOptions } from './shards.js';

type AddressesByGroup = Readonly<Record<string, readonly string[]>>;

interface RemoveOptions extends ShardsOptions {
  readonly acceptLoss?: boolean;
}

/**
 * Adds the `shards` subcommands. `addConnectOptions` is called on each subcommand to add the
 * options for connecting to the cluster.
 */
export function addShardsCommands(
  raftchart: Command,
  actions: Actions,
  addConnectOptions: (command: Command) => Command,
): void {
  const shards = raftchart
    .command('shards')
    .description('show or change how the keys are divided among groups of servers');
  const addSubcommand = (name: string, description: string): Command =>
    addConnectOptions(shards.command(name).description(description)).option(
      '--json',
      'print the final state as one JSON document',
    );
  addSubcommand('status', 'show the groups, their slots and the moves in progress').action(
    (options: ShardsOptions) => actions.showShards(options),
  );
  addSubcommand('add', 'add a running group, and rebalance the slots')
    .argument(
      '<name=addresses>',
      'the group and its servers: main/2=host:port,host:port,...',
      newGroupValue,
    )
    .action((groups: AddressesByGroup, options: ShardsOptions) =>
      actions.changeShards({ type: 'join', groups }, options),
    );
  addSubcommand('remove', 'move all slots of a group to the others, and remove it')
    .argument('<group>', 'name of the group, such as main/2', groupValue)
    .option('--accept-loss', 'the group is permanently lost: abandon its keys')
    .action((group: string, { acceptLoss, ...options }: RemoveOptions) =>
      actions.changeShards({ type: acceptLoss ? 'lose' : 'leave', groups: [group] }, options),
    );
  addSubcommand(
    'move',
    'move slots to another group; adding or removing a group rebalances all slots',
  )
    .argument('<slots>', 'a slot or a range, such as 0-99', slotsValue)
    .argument('<group>', 'the destination group', groupValue)
    .action((slots: Shards, group: string, options: ShardsOptions) =>
      actions.changeShards({ type: 'move', ...slots, group }, options),
    );
}

/** Parses `main/2=host:port,host:port`. */
export function newGroupValue(text: string): AddressesByGroup {
  const [name = '', addresses = ''] = text.split(/=(.*)/su);
  if (addresses === '') {
    throw new InvalidArgumentError('Name the group and its servers: main/2=host:port,host:port.');
  }
  return { [groupValue(name.trim())]: addressesValue(addresses).map(addressText) };
}

const slotMax = 16_383;

/** Parses a slot (`7`) or a range (`0-99`). */
export function slotsValue(text: string): Shards {
  const [, from = '', to = from] = /^(\d{1,5})(?:-(\d{1,5}))?$/u.exec(text) ?? [];
  const [first, last] = [Number(from), Number(to)];
  if (from !== '' && first <= last && last <= slotMax) return { first, last };
  throw new InvalidArgumentError(`Give a slot from 0 to ${slotMax}, or several, such as 0-99.`);
}
