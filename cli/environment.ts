/** Lets the options of a command come from environment variables, and its secrets from files. */
import process from 'node:process';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { readSecretFile } from '../actors/transport/tcp/nodeSecretFile.js';
import { nearestName } from '../machines/basics/nearestName.js';

export const environmentHelp =
  'Each option can come from an environment variable: --drain-ms from RAFTCHART_DRAIN_MS.\n' +
  'A switch takes true or false. The command line takes precedence.';

const prefix = 'RAFTCHART_';
/** The commands that read a variable for each option. Other commands read only a few. */
const boundCommands = new Set(['serve', 'init']);
/** The options that get a twin, such as `--password-file`. */
const secretNames = new Set([
  'password',
  'http-token',
  'http-admin-token',
  'source-password',
  'previous-secret',
]);

/** Other words for an option, which no similarity of letters would find. */
const synonyms = new Map([['FOUND', 'BOOTSTRAP']]);

const booleanValues = new Map([
  ...['1', 'true', 'yes', 'on'].map((text) => [text, true] as const),
  ...['0', 'false', 'no', 'off'].map((text) => [text, false] as const),
]);

export function envVariableName(option: Option): string {
  return `${prefix}${option.name().toUpperCase().replaceAll('-', '_')}`;
}

/** Makes the commands of `program` read variables and secret files. Call it after adding them. */
export function useEnvironment(program: Command): Command {
  for (const command of descendantsOf(program)) {
    for (const secret of secretsOf(command)) {
      const option = new Option(`${secret.long}-file <file>`, `read ${secret.long} from this file`);
      command.addOption(option.env(envVariableName(option)));
    }
  }
  // A server that `start` spawned gets only its secrets from variables. It inherited the others.
  const isSupervised = () => program.args.includes('--supervised');
  return program
    .hook('preSubcommand', (_, command) => {
      for (const candidate of [command, ...descendantsOf(command)]) {
        // An empty variable counts as unset.
        for (const option of candidate.options)
          if (process.env[option.envVar ?? ''] === '') delete option.envVar;
        if (boundCommands.has(candidate.name()) && !isSupervised()) bindEnvironment(candidate);
      }
    })
    .hook('preAction', (_, command) => {
      cleanVariables(command);
      if (isSupervised()) return;
      for (const secret of secretsOf(command)) readSecret(command, secret);
      if (command.name() === 'serve') refuseMisspelledVariables(program, command);
      if (command.options.some(({ envVar }) => envVar !== undefined)) warn(program, command);
    });
}

/** Returns the names of the variables that the options of `command` can come from. */
export function variablesOf(command: Command): readonly string[] {
  const isBound = boundCommands.has(command.name());
  return command.options.flatMap((option) =>
    isBound && !option.hidden ? envVariableName(option) : (option.envVar ?? []),
  );
}

/** Returns a warning for each variable with the prefix that no command reads. */
export function unknownVariableWarnings(program: Command): readonly string[] {
  return unknownVariablesOf(program).map(({ name, nearest }) => {
    const advice = nearest === undefined ? '' : `; did you mean ${nearest}?`;
    return `the variable ${name} is unknown, and has no effect${advice}`;
  });
}

function unknownVariablesOf(
  program: Command,
): readonly { readonly name: string; readonly nearest: string | undefined }[] {
  const known = descendantsOf(program).flatMap(variablesOf);
  const suffixes = known.map((name) => name.slice(prefix.length));
  return Object.entries(process.env).flatMap(([name, text = '']) => {
    if (!name.toUpperCase().startsWith(prefix) || known.includes(name)) return [];
    if (text === '' || isServiceLink(name, text)) return [];
    const suffix = name.slice(prefix.length).toUpperCase();
    const nearest =
      synonyms.get(suffix) ??
      nearestName(suffix, suffixes) ??
      suffixes.find((other) => other.startsWith(`${suffix}_`) || suffix.startsWith(`${other}_`));
    return { name, nearest: nearest && `${prefix}${nearest}` };
  });
}

/** Returns the secret in a variable or in the file of its twin. Empty if neither is set. */
export function secretOfVariable(name: string): string {
  const file = process.env[`${name}_FILE`];
  return process.env[name]?.replace(/\r?\n$/u, '') || (file ? readSecretFile(file) : '');
}

/** Whether Kubernetes sets this variable, for a service whose name begins with `raftchart`. */
function isServiceLink(name: string, text: string): boolean {
  if (name.endsWith('_PORT') && /^(?:tcp|udp|sctp):\/\//u.test(text)) return true;
  return /_SERVICE_(?:HOST|PORT(?:_\w+)?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?$/u.test(name);
}

/** A server that started without its misspelled password would be open to everybody. */
function refuseMisspelledVariables(program: Command, command: Command): void {
  for (const { name, nearest } of unknownVariablesOf(program))
    if (nearest !== undefined)
      command.error(`error: the variable ${name} is unknown; did you mean ${nearest}?`);
}

function warn(program: Command, command: Command): void {
  const warnings = unknownVariableWarnings(program);
  if (warnings.length === 0) return;
  // A server writes the warnings to its log, whose format may be JSON.
  if (command.name() === 'serve') command.setOptionValue('warnings', warnings);
  else for (const warning of warnings) console.error(`raftchart: ${warning}`);
}

function descendantsOf(command: Command): readonly Command[] {
  return command.commands.flatMap((child) => [child, ...descendantsOf(child)]);
}

function secretsOf(command: Command): readonly Option[] {
  return command.options.filter((option) => secretNames.has(option.name()));
}

/**
 * Binds each visible option of `command` to its environment variable, if that is set. Call it just
 * before parsing. Commander's built-in binding is not enough: it turns a boolean flag on for any
 * value, even `false`.
 */
function bindEnvironment(command: Command): void {
  for (const option of command.options) {
    const variable = envVariableName(option);
    const text = (process.env[variable] ?? '').trim();
    if (option.hidden || option.envVar !== undefined || text === '') continue;
    // Commander emits this event if the option is not on the command line. Ours is the only
    // listener, because Commander adds its own only if `env()` is called before the option is
    // added.
    command.on(`optionEnv:${option.env(variable).name()}`, () => {
      if (isOverruled(command, option)) return;
      const value = parseValue(command, option, text);
      if (value !== undefined)
        command.setOptionValueWithSource(option.attributeName(), value, 'env');
    });
  }
}

/** Whether the command line has an option that cannot be combined with `option`. */
function isOverruled(command: Command, option: Option): boolean {
  const excludes = (a: Option, b: Option) =>
    (a as Option & { conflictsWith: string[] }).conflictsWith.includes(b.attributeName());
  return command.options.some(
    (other) =>
      command.getOptionValueSource(other.attributeName()) === 'cli' &&
      (excludes(option, other) || excludes(other, option)),
  );
}

/** Returns the value for the text of a variable, or undefined for a switch that is off. */
function parseValue(command: Command, option: Option, text: string): unknown {
  if (!option.required && !option.optional) {
    const isOn = booleanValues.get(text.toLowerCase());
    if (isOn === undefined)
      command.error(`error: ${option.envVar} is "${text}", but must be true or false`);
    return isOn ? !option.negate : undefined;
  }
  try {
    return option.parseArg === undefined ? text : option.parseArg(text, undefined);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    return command.error(`error: ${option.envVar} is invalid. ${error.message}`);
  }
}

/** Removes the final newline from the values of variables, and unsets those that are empty. */
function cleanVariables(command: Command): void {
  for (const option of command.options) {
    const name = option.attributeName();
    const value: unknown = command.getOptionValue(name);
    if (command.getOptionValueSource(name) !== 'env' || typeof value !== 'string') continue;
    const text = value.replace(/\r?\n$/u, '');
    // A server keeps the newline, because it also admits clients that send it.
    const isOwnPassword = name === 'password' && ['serve', 'start'].includes(command.name());
    if (text === '') command.setOptionValue(name, undefined);
    else if (!isOwnPassword) command.setOptionValueWithSource(name, text, 'env');
  }
}

/** Sets a secret from its file, unless the command line has the secret itself. */
function readSecret(command: Command, secret: Option): void {
  const name = secret.attributeName();
  const file = command.getOptionValue(`${name}File`) as string | undefined;
  if (file === undefined) return;
  const source = command.getOptionValueSource(name);
  const fileSource = command.getOptionValueSource(`${name}File`);
  const label = fileSource === 'env' ? envVariableName(secret) : secret.long!;
  const fileLabel = `${label}${fileSource === 'env' ? '_FILE' : '-file'}`;
  if (source === fileSource) command.error(`error: give either ${label} or ${fileLabel}`);
  if (source === 'cli') return;
  let text: string;
  try {
    text = readSecretFile(file);
  } catch (error) {
    command.error(`error: ${fileLabel} cannot be read: ${(error as Error).message}`);
  }
  if (text === '') command.error(`error: ${fileLabel} names an empty file, ${file}`);
  command.setOptionValue(name, text);
}
