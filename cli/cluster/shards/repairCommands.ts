/** Defines `raftchart shards check`, `locate` and `repair`, and their help. */
import type { Command } from 'commander';
import type { ShardGroups } from '../../../services/shards/shardConfiguration.js';
import type { Actions } from '../../actions.js';
import type { RepairOptions } from './repair.js';

export interface RepairCommandParts {
  /** Adds a subcommand to `shards`, with the connection options and `--json`. */
  readonly addSubcommand: (name: string, description: string) => Command;
  /** Parses `name=host:port,host:port`. */
  readonly parseGroup: (text: string) => ShardGroups;
  /** Parses one group name of a variadic argument, and appends it to `previous`. */
  readonly parseNames: (text: string, previous?: readonly string[]) => readonly string[];
}

export function addRepairCommands(
  actions: Actions,
  { addSubcommand, parseGroup, parseNames }: RepairCommandParts,
): void {
  addSubcommand(
    'check',
    'report slots with no owner or two, and stuck moves or transactions, each with its repair',
  ).action((options: RepairOptions) => actions.repairShards(undefined, options));
  addSubcommand('locate', 'tell the cluster the new addresses of moved or restored groups')
    .argument(
      '[name=addresses...]',
      'a group and one or more of its servers: main/2=host:port,...',
      (text, previous?: ShardGroups) => ({ ...previous, ...parseGroup(text) }),
    )
    .option('--without <group...>', 'groups that are not running at any address', parseNames)
    .action(
      (locatedGroups: ShardGroups, options: RepairOptions & { without?: readonly string[] }) => {
        const { without = [], ...rest } = options;
        const groups = {
          ...locatedGroups,
          ...Object.fromEntries(without.map((name) => [name, []])),
        };
        return actions.repairShards({ type: 'locate', groups }, rest);
      },
    );
  addSubcommand('repair', 'make groups reconcile their slots with all others, as after "recover"')
    .argument('<group...>', 'the groups that "shards check" names', parseNames)
    .option('--accept-loss', 'drop outdated copies of slots, and start lost slots empty')
    .action((groups: readonly string[], options: RepairOptions) =>
      actions.repairShards({ type: 'repair', groups }, options),
    );
}
