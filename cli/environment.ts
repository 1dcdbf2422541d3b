/** Lets the options of a command come from environment variables. */
import process from 'node:process';
import { type Command, InvalidArgumentError, type Option } from 'commander';

export const environmentHelp =
  'Each option can come from an environment variable: --drain-ms from RAFTCHART_DRAIN_MS.\n' +
  'A switch takes true or false. The command line takes precedence.';

const booleanValues = new Map([
  ...['1', 'true', 'yes', 'on'].map((text) => [text, true] as const),
  ...['0', 'false', 'no', 'off'].map((text) => [text, false] as const),
]);

export function envVariableName(option: Option): string {
  return `RAFTCHART_${option.name().toUpperCase().replaceAll('-', '_')}`;
}

/**
 * Binds each visible option of `command` to its environment variable, if that is set. Call it just
 * before parsing. Commander's built-in binding is not enough: it turns a boolean flag on for any
 * value, even `false`.
 */
export function bindEnvironment(command: Command): void {
  for (const option of command.options) {
    const variable = envVariableName(option);
    const text = process.env[variable] ?? '';
    if (option.hidden || option.envVar !== undefined || text === '') continue;
    const isBooleanFlag = !option.required && !option.optional;
    const isBound = !isBooleanFlag || booleanValues.get(text.toLowerCase());
    if (isBound === undefined)
      command.error(`error: ${variable} is "${text}", but must be true or false`);
    if (!isBound) continue;
    // Commander emits this event if the option is not on the command line. Ours is the only
    // listener, because Commander adds its own only if `env()` is called before the option is
    // added.
    command.on(`optionEnv:${option.env(variable).name()}`, () => {
      const value = isBooleanFlag ? !option.negate : parseValue(command, option, text);
      command.setOptionValueWithSource(option.attributeName(), value, 'env');
    });
  }
}

function parseValue(command: Command, option: Option, text: string): unknown {
  try {
    return option.parseArg === undefined ? text : option.parseArg(text, undefined);
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    return command.error(`error: ${option.envVar} is invalid. ${error.message}`);
  }
}
