/** Builds histories of Redis clients for the tests of the checks. */
import type { KvOperation } from '../../properties/services/kv/kvClients.js';
import { isWrite, parseRequest } from '../../properties/services/kv/kvCommands.js';
import type { RespValue } from '../../properties/services/kv/respClient.js';

/** A connection, the times of call and return, the request, and its reply if there was one. */
export type Row = readonly [number, number, number | undefined, string, RespValue?];

export function historyOf(rows: readonly Row[]): KvOperation[] {
  const history: KvOperation[] = [];
  for (const [connection, called, returned, input, output] of rows) {
    const commands = parseRequest(input);
    const isWatch = (other: KvOperation) =>
      other.connection === connection && other.input!.startsWith('WATCH');
    history.push({
      client: connection,
      connection,
      called,
      ...(returned !== undefined && { returned }),
      input,
      commands,
      kind: commands.some(isWrite) ? 'command' : 'query',
      watches: input.startsWith('MULTI') ? history.filter(isWatch) : [],
      ...(output === undefined ? { outcome: 'unknown' } : { outcome: 'done', output }),
    });
  }
  return history;
}
