import { expect, it } from 'vitest';
import { errorCodeOf } from './errorCodes.js';

it.each([
  ["ERR unknown command 'RAFTCHART', with args beginning with: ", 'UNKNOWN_COMMAND'],
  ["ERR unknown subcommand 'BACKUP'. Try RAFTCHART HELP.", 'UNKNOWN_SUBCOMMAND'],
  ["NOPERM User ann has no permissions to run the 'pexpiretime' command", 'COMMAND_DENIED'],
  ['NOPERM No permissions to access a key', 'NOPERM'],
  ['ERR no such key', 'NO_SUCH_KEY'],
  ['MOVED 12 127.0.0.1:7001', 'MOVED'],
  ["ERR the script says 'unknown command'", 'ERR'],
])('the error reply "%s" has the code %s', (text, code) => {
  expect(errorCodeOf(text)).toBe(code);
});
