/**
 * Writes the manual's page of command-line options from the parser. The page has one section for
 * each top-level command. An option is described where it first occurs, and later commands that
 * have the same option link there.
 */
import type { Argument, Command, Option } from 'commander';
import { variablesOf } from '../../cli/environment.js';

const introduction = `\`npm run reference\` generates this page from the help of each command.
[Command line](cli.md) explains values, variables and exit codes.
Names in parentheses after an option are the subcommands that take it.
A linked option is described under an earlier command.`;

/** What earlier sections have described. */
interface Described {
  /** The command whose section describes an option, by the option's text. */
  readonly owners: Map<string, string>;
  readonly variables: Set<string>;
}

export function optionsPage(program: Command): string {
  const described: Described = { owners: new Map(), variables: new Set() };
  const sections = program.commands.flatMap((command) => section(command, described));
  const paragraphs = ['# Options', introduction, ...sections];
  return `${paragraphs.filter((text) => text !== '').join('\n\n')}\n`;
}

function section(command: Command, described: Described): readonly string[] {
  const { commands, registeredArguments } = command;
  const description = command.description();
  const explained = new Set<string>();
  for (const { envVar } of command.options) if (envVar) described.variables.add(envVar);
  const variables = variablesOf(command).filter((name) => !described.variables.has(name));
  for (const name of variables) described.variables.add(name);
  return [
    `## ${command.name()}`,
    registeredArguments.length > 0
      ? usage(command, explained)
      : `${description[0]!.toUpperCase()}${prose(description.slice(1))}.`,
    commands.map((subcommand) => `- ${usage(subcommand, explained)}`).join('\n'),
    ...optionParagraphs(command, described.owners),
    variables.length > 0 ? `Further variables: ${variables.map(code).join(', ')}.` : '',
  ];
}

/** Formats a command, and explains those of its arguments that are not in `explained` yet. */
function usage(command: Command, explained: Set<string>): string {
  const syntax = [command.name(), ...command.registeredArguments.map(syntaxOf)].join(' ');
  const details = command.registeredArguments
    .filter(({ description }) => description !== '' && !explained.has(description))
    .map((argument) => ` ${code(syntaxOf(argument))}: ${prose(argument.description)}.`);
  for (const { description } of command.registeredArguments) explained.add(description);
  return `${code(syntax)}: ${prose(command.description())}.${details.join('')}`;
}

function syntaxOf(argument: Argument): string {
  const name = argument.name() + (argument.variadic ? '...' : '');
  return argument.required ? `<${name}>` : `[${name}]`;
}

/** Tabulates the options of a command or of its subcommands, and records new ones in `owners`. */
function optionParagraphs(command: Command, owners: Map<string, string>): readonly string[] {
  const commands = command.commands.length > 0 ? command.commands : [command];
  const uses = new Map<string, { readonly option: Option; readonly users: string[] }>();
  for (const user of commands) {
    for (const option of user.options.filter(({ hidden }) => !hidden)) {
      const key = `${flagsOf(option)} ${describe(option).join()}`;
      uses.set(key, { option, users: [...(uses.get(key)?.users ?? []), user.name()] });
    }
  }
  const rows: string[] = [];
  /** The options that an earlier section describes, by their subcommands and that section. */
  const shared = new Map<string, Map<string, readonly string[]>>();
  for (const [key, { option, users }] of uses) {
    const scope = users.length < commands.length ? ` (${users.join(', ')})` : '';
    const owner = owners.get(key);
    if (owner === undefined) {
      owners.set(key, command.name());
      rows.push(tableRow([code(flagsOf(option)) + scope, ...describe(option)]));
    } else {
      const byOwner = shared.get(scope) ?? new Map<string, readonly string[]>();
      shared.set(scope, byOwner.set(owner, [...(byOwner.get(owner) ?? []), option.long!]));
    }
  }
  const sharedLines = [...shared].map(([scope, byOwner]) => {
    const links = [...byOwner].flatMap(([owner, flags]) =>
      flags.map((flag) => `[${code(flag)}](#${owner})`),
    );
    return links.join(', ') + scope;
  });
  const header = [tableRow(['option', 'meaning', 'default']), '|---|---|---|'];
  return [
    rows.length > 0 ? [...header, ...rows].join('\n') : '',
    sharedLines.length > 0 ? `Also: ${sharedLines.join('; ')}.` : '',
  ];
}

function tableRow(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
}

function flagsOf({ flags, long, argChoices }: Option): string {
  return argChoices === undefined ? flags : `${long} ${argChoices.join('|')}`;
}

/** Returns an option's meaning and its default. */
function describe(option: Option): readonly [string, string] {
  const { mandatory, defaultValue, defaultValueDescription, envVar } = option;
  // A default that the parser does not apply stands at the end of the description.
  const [description = '', statedDefault] = option.description.split('; default: ');
  const defaultText =
    statedDefault ?? defaultValueDescription ?? (defaultValue as string | number | undefined);
  const parts = [prose(description), envVar === undefined ? '' : `variable: ${code(envVar)}`];
  const meaning = parts.filter((part) => part !== '').join('; ');
  return [meaning, mandatory ? 'required' : prose(String(defaultText ?? ''))];
}

/** Marks quoted commands, flags, lists and words that Markdown would interpret as code. */
function prose(text: string): string {
  const literals = /"([^"]+)"|(?<![\w-])--[a-z][a-z-]*|\S+,\.\.\.|\S*[<[{\\*_]\S*[^\s,;.]|\\\w/gu;
  return text.replaceAll(literals, (literal, quoted?: string) => code(quoted ?? literal));
}

function code(text: string): string {
  return `\`${text}\``;
}
