/** Decodes the error replies of raftchart and of other Redis servers into codes. */

/** Errors that Redis distinguishes only by their text. */
const codesByPattern = [
  [/^\S+ unknown command/u, 'UNKNOWN_COMMAND'],
  [/^\S+ unknown subcommand/u, 'UNKNOWN_SUBCOMMAND'],
  [/^NOPERM.*command/u, 'COMMAND_DENIED'],
  [/^ERR .*no such key/u, 'NO_SUCH_KEY'],
  [/^ERR the reply is longer/u, 'REPLY_TOO_LONG'],
] as const;

/** Returns one of the codes above, or else the reply's own: its first word, such as `MOVED`. */
export function errorCodeOf(text: string): string {
  return codesByPattern.find(([pattern]) => pattern.test(text))?.[1] ?? text.split(' ', 1)[0]!;
}
