/** Defines the subcommands of `raftchart actors` and their help. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { addressText } from '../../actors/transport/address.js';
import {
  type AdminEvent,
  type ContextFilter,
  instanceConditions,
  type RepairOperation,
} from '../../services/platform/operations/admin/actorAdmin.js';
import type { Actions } from '../actions.js';
import { addressValue, countValue } from '../optionValues.js';
import type { AdminOptions } from './adminClient.js';
import type { CheckActorsOptions } from './checkActors.js';
import type { RepairActorsOptions } from './repairActors.js';
import type { ListActorsOptions } from './showActors.js';

/** The address of `raftchart dev`. */
const defaultActorsHttp = '127.0.0.1:7300';

const filterNames = [
  'prefix',
  'state',
  'status',
  'condition',
  'context',
  'deadLetters',
  'range',
  'orderBy',
  'order',
];

const repairDescriptions: Readonly<Record<RepairOperation, string>> = {
  send: 'send an event, and fail unless a transition takes it; a workflow needs start first',
  retry: 'resume failed instances, or start the next attempt of retrying ones now',
  pause: 'hold back the timers, activities and messages of instances, and reject their events',
  resume: 'let paused instances continue',
  forget: 'remove instances in any state, and free their keys',
  discard: 'remove the dead letters of instances',
};

export function addActorsCommands(raftchart: Command, actions: Actions): void {
  const actors = raftchart
    .command('actors')
    .description('see and repair the instances of replicated machines');
  const addSubcommand = (usage: string, description: string): Command =>
    addAdminOptions(actors.command(usage).description(description));
  addFilterOptions(
    addSubcommand('list [machine]', 'list instances, failed and retrying ones first'),
  )
    .option(
      '--range <comparison>',
      "only this range of an indexed field: 'total>=10' or 'placedAt<2026-03-01'; repeatable",
      rangeValue,
    )
    .option('--order-by <field>', 'sort by this indexed field')
    .addOption(new Option('--order <order>', 'the direction of sorting').choices(['asc', 'desc']))
    .option('--limit <number>', 'the most instances to list', countValue, 100)
    .addOption(
      new Option('--counts', 'print the number of instances in each state instead').conflicts(
        filterNames,
      ),
    )
    .addOption(
      new Option(
        '--deploy',
        "print a deploy's progress instead: who has which code, and what waits",
      ).conflicts([...filterNames, 'counts']),
    )
    .action((machine: string | undefined, options: ListActorsOptions) =>
      actions.listActors(machine, options),
    );
  addSubcommand(
    'show <machine> <key>',
    'show the state, context, children, timers, activities and messages of an instance',
  ).action((machine: string, key: string, options: AdminOptions) =>
    actions.showActor({ machine, key }, options),
  );
  addSubcommand('history <machine> <key>', 'show the recent steps of an instance').action(
    (machine: string, key: string, options: AdminOptions) =>
      actions.showActorHistory({ machine, key }, options),
  );
  addSubcommand('check <module>', 'show what a deploy would do, and which instances do not fit')
    .option('--backup <file>', 'read this backup instead of a running cluster; - is stdin')
    .action((file: string, options: CheckActorsOptions) => actions.checkActors(file, options));
  addSubcommand('start <machine> <key>', 'create an instance, unless it exists or has ended')
    .option('--input <json>', 'the input of the machine: \'{"customer":"ann"}\'', inputValue)
    .action((machine: string, key: string, options: AdminOptions & { input?: [unknown] }) =>
      actions.startActor({ machine, key, input: options.input?.[0] }, options),
    );
  for (const [operation, description] of Object.entries(repairDescriptions)) {
    const command = addSubcommand(`${operation} <machine> [key...]`, description);
    if (operation === 'send') {
      command
        .requiredOption('--event <event>', 'a type, or JSON: \'{"type":"pay"}\'', eventValue)
        .option('--id <id>', 'an idempotency key: each instance applies the event only once');
    }
    if (operation === 'retry') {
      command
        .option('--messages', 'also deliver dead letters again')
        .option(
          '--had-no-effect',
          'end the doubt about an activity, after checking the other system',
        );
    }
    addFilterOptions(command)
      .option('--all', 'instead of keys or a filter: all instances of the machine')
      .option('--dry-run', 'print which instances would be affected, and change nothing')
      .action((machine: string, keys: readonly string[], options: RepairActorsOptions) =>
        actions.repairActors(operation as RepairOperation, { machine, keys }, options),
      );
  }
  addSubcommand(
    'erase <machine> <key...>',
    'erase forgotten instances from the files of all servers',
  ).action((machine: string, keys: readonly string[], options: AdminOptions) =>
    actions.eraseActors({ machine, keys }, options),
  );
}

function addAdminOptions(command: Command): Command {
  const http = new Option('--http <address>', 'the --http address of any server, or its URL')
    .env('RAFTCHART_HTTP')
    .argParser(urlValue)
    .default(urlValue(defaultActorsHttp), defaultActorsHttp);
  const token = 'default: RAFTCHART_HTTP_ADMIN_TOKEN, RAFTCHART_HTTP_TOKEN or RAFTCHART_PASSWORD';
  return command
    .addOption(http)
    .option('--token <token>', `a token or the password of the server; ${token}`)
    .option('--json', 'print one JSON document');
}

function addFilterOptions(command: Command): Command {
  const choice = (flags: string, description: string, choices: readonly string[]) =>
    new Option(flags, description).choices(choices);
  return command
    .option('--prefix <text>', 'only keys that start with this text')
    .option('--state <state>', 'only instances in this state, such as paying or paying.card')
    .option('--context <field=value>', 'only this value of a context field; repeatable', fieldValue)
    .addOption(choice('--status <status>', 'only this status', ['active', 'done', 'error']))
    .addOption(choice('--condition <condition>', 'only this condition', instanceConditions))
    .option('--dead-letters', 'only receivers that have dead letters');
}

function urlValue(text: string): string {
  if (!/^https?:\/\//u.test(text)) return `http://${addressText(addressValue(text))}`;
  if (!URL.canParse(text)) throw new InvalidArgumentError('Give host:port, or an HTTP URL.');
  const { origin, pathname } = new URL(text);
  return `${origin}${pathname}`;
}

function fieldValue(text: string, others: ContextFilter = {}): ContextFilter {
  const [, field, value] = /^([^=]+)=(.*)$/su.exec(text) ?? [];
  if (field === undefined)
    throw new InvalidArgumentError('Give a field and a value: customer=ann.');
  if (/[<>]$/u.test(field))
    throw new InvalidArgumentError('Give a comparison to the option --range of actors list.');
  if (Object.hasOwn(others, field)) throw new InvalidArgumentError(`Give ${field} only once.`);
  return { ...others, [field]: value! };
}

const operatorBySign = { '>': 'gt', '>=': 'gte', '<': 'lt', '<=': 'lte' } as const;

/** A bound stays text, which the server also compares as the number or date that it spells. */
function rangeValue(text: string, others: ListActorsOptions['range'] = {}): typeof others {
  const [, field, sign, bound] = /^([^<>=]+?) *([<>]=?) *([^<>= ].*)$/su.exec(text) ?? [];
  if (field === undefined)
    throw new InvalidArgumentError(
      "Give a field, one of < <= > >=, and a value, in quotes: 'total>=10'.",
    );
  const operator = operatorBySign[sign as keyof typeof operatorBySign];
  if (others[field]?.[operator] !== undefined)
    throw new InvalidArgumentError(`Give ${field}${sign} only once.`);
  return { ...others, [field]: { ...others[field], [operator]: bound } };
}

/** Wraps the value, because commander replaces null. */
function inputValue(text: string): [unknown] {
  try {
    return [JSON.parse(text)];
  } catch {
    throw new InvalidArgumentError('Give JSON such as {"customer":"ann"}.');
  }
}

function eventValue(text: string): AdminEvent {
  if (!text.trimStart().startsWith('{')) return { type: text };
  try {
    return JSON.parse(text) as AdminEvent;
  } catch {
    throw new InvalidArgumentError('Give a type, or JSON such as {"type":"pay"}.');
  }
}
