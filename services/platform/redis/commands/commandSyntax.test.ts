/** The syntax in a command's record must agree with its arity. */
import { describe, expect, it } from 'vitest';
import { redisCommands } from '../../../kv/redis/commands/commandTable.js';
import { type ArgumentSpec, commandArguments } from './commandSyntax.js';

/** The minimum number of words that an argument takes. */
function wordCountMin({ type, token, parts = [], isOptional = false }: ArgumentSpec): number {
  if (isOptional) return 0;
  if (type === 'oneof') return Math.min(...parts.map(wordCountMin));
  if (type === 'block') return parts.reduce((sum, part) => sum + wordCountMin(part), 0);
  return token === undefined || type === 'pure-token' ? 1 : 2;
}

const argumentsOf = (name: string) =>
  commandArguments(redisCommands.find((command) => command.name === name)!.syntax);

describe('the documented arguments', () => {
  it("match each command's arity", () => {
    for (const command of redisCommands.flatMap((parent) => [parent, ...parent.subcommands])) {
      if (command.run === undefined) continue;
      const words = commandArguments(command.syntax).reduce(
        (sum, part) => sum + wordCountMin(part),
        0,
      );
      const nameWords = command.name.split('|').length;
      expect(nameWords + words, command.name).toBe(Math.abs(command.arity));
    }
  });

  it('are parsed from brackets, bars and ellipses', () => {
    expect(argumentsOf('mset')).toEqual([
      {
        name: 'group',
        type: 'block',
        parts: [
          { name: 'key', type: 'key' },
          { name: 'value', type: 'string' },
        ],
        isMultiple: true,
      },
    ]);
    expect(argumentsOf('copy')[2]).toEqual({
      name: 'destination-db',
      type: 'integer',
      token: 'DB',
      isOptional: true,
    });
    expect(argumentsOf('flushall')).toEqual([
      {
        name: 'choice',
        type: 'oneof',
        parts: [
          { name: 'async', type: 'pure-token', token: 'ASYNC' },
          { name: 'sync', type: 'pure-token', token: 'SYNC' },
        ],
        isOptional: true,
      },
    ]);
  });
});
