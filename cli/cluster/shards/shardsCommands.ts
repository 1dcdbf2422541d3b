/** Defines the subcommands of `raftchart shards` and their help. */
import { type Command, InvalidArgumentError } from 'commander';
import { addressText } from '../../../actors/transport/address.js';
import type { Shards } from '../../../services/platform/sharding/shardable/shardRanges.js';
import type { ShardGroups } from '../../../services/platform/sharding/shards/shardConfiguration.js';
import type { Actions } from '../../actions.js';
import { addressesValue, groupValue, memorySizeValue } from '../../optionValues.js';
import type { RepairOptions } from './repair.js';
import type { ShardsOptions } from './shards.js';

interface RemoveOptions extends ShardsOptions {
  readonly acceptLoss?: boolean;
}

export function addShardsCommands(
  raftchart: Command,
  actions: Actions,
  addConnectOptions: (command: Command) => Command,
): void {
  const shards = raftchart
    .command('shards')
    .description('show or change how keys or instances are divided among groups of servers');
  const addSubcommand = (name: string, description: string): Command =>
    addConnectOptions(shards.command(name).description(description)).option(
      '--json',
      'print the final state as one JSON document',
    );
  const addChangeCommand = (name: string, description: string): Command =>
    addSubcommand(name, description)
      .option('--dry-run', 'print which slots and how many bytes would move, and change nothing')
      .option('--rate <size>', 'first set the rate limit, as "shards limit" does', rateValue);
  addSubcommand('status', 'show the groups, their slots and the moves in progress').action(
    (options: ShardsOptions) => actions.showShards(options),
  );
  addChangeCommand('add', 'add a running group, and rebalance the slots')
    .argument(
      '<name=addresses>',
      'the group and its servers: main/2=host:port,host:port,...',
      newGroupValue,
    )
    .action((groups: ShardGroups, options: ShardsOptions) =>
      actions.changeShards({ type: 'join', groups }, options),
    );
  addChangeCommand(
    'remove',
    'move all slots of a group to the others, remove it, and stop its servers',
  )
    .argument('<group...>', 'name of the group, such as main/2, or several', groupsValue)
    .option('--accept-loss', 'the group is permanently lost: abandon its data')
    .action((groups: readonly string[], { acceptLoss, ...options }: RemoveOptions) =>
      actions.changeShards({ type: acceptLoss ? 'lose' : 'leave', groups }, options),
    );
  addChangeCommand(
    'move',
    'move slots to another group; adding or removing a group rebalances all slots',
  )
    .argument('<slots>', 'a slot or a range, such as 0-99', slotsValue)
    .argument('<group>', 'the destination group', groupValue)
    .action((slots: Shards, group: string, options: ShardsOptions) =>
      actions.changeShards({ type: 'move', ...slots, group }, options),
    );
  addChangeCommand('rebalance', 'divide the slots evenly, with the fewest possible moves').action(
    (options: ShardsOptions) => actions.changeShards({ type: 'rebalance' }, options),
  );
  addSubcommand('cancel', 'cancel the remaining moves; slots that have moved stay where they are')
    .option('--dry-run', 'print which slots in flight would move back, and change nothing')
    .action((options: ShardsOptions) => actions.changeShards({ type: 'cancel' }, options));
  addSubcommand('limit', 'limit the rate of the current and all later moves')
    .argument('<size>', 'bytes per second, such as 10mb; 0: no limit', rateValue)
    .action((bytesPerSecond: number, options: ShardsOptions) =>
      actions.changeShards({ type: 'limit', bytesPerSecond }, options),
    );
  addRepairCommands(addSubcommand, actions);
}

function addRepairCommands(
  addSubcommand: (name: string, description: string) => Command,
  actions: Actions,
): void {
  addSubcommand(
    'check',
    'report slots with no owner or two, and stuck moves or transactions, each with its repair',
  ).action((options: RepairOptions) => actions.repairShards(undefined, options));
  addSubcommand('locate', 'tell the cluster the new addresses of moved or restored groups')
    .argument(
      '[name=addresses...]',
      'a group and one or more of its servers: main/2=host:port,...',
      (text, previous?: ShardGroups) => ({ ...previous, ...newGroupValue(text) }),
    )
    .option('--without <group...>', 'groups that are not running at any address', groupsValue)
    .action((located: ShardGroups, options: RepairOptions & { without?: readonly string[] }) => {
      const { without = [], ...rest } = options;
      const groups = { ...located, ...Object.fromEntries(without.map((name) => [name, []])) };
      return actions.repairShards({ type: 'locate', groups }, rest);
    });
  addSubcommand('repair', 'make groups reconcile their slots with all others, as after "recover"')
    .argument('<group...>', 'the groups that "shards check" names', groupsValue)
    .option('--accept-loss', 'drop outdated copies of slots, and start lost slots empty')
    .action((groups: readonly string[], options: RepairOptions) =>
      actions.repairShards({ type: 'repair', groups }, options),
    );
}

/** Parses one group name of a variadic argument, and appends it to `previous`. */
function groupsValue(text: string, previous: readonly string[] = []): readonly string[] {
  return [...new Set([...previous, groupValue(text)])];
}

/** Parses a rate in bytes per second: `10mb`, or `10mb/s`. */
const rateValue = (text: string): number => memorySizeValue(text.replace(/\/s$/u, ''));

/** Parses the name and the server addresses of a new group: `main/2=host:port,host:port`. */
export function newGroupValue(text: string): ShardGroups {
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
