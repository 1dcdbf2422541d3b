/** Formats a connection as a line of CLIENT LIST or CLIENT INFO, with the fields of Redis. */
import type { ClientState } from '../session.js';

type Field = readonly [name: string, value: string | number];

/** `nowMs` is the wall clock. */
export function formatClientLine(client: ClientState, nowMs: number): string {
  const secondsSince = (sinceMs: number) => Math.max(0, Math.floor((nowMs - sinceMs) / 1000));
  const { transaction, watchedKeys: watching } = client;
  const flags = [
    transaction === undefined ? '' : 'x',
    client.isNoEvict ? 'e' : '',
    client.isNoTouch ? 'T' : '',
  ].join('');
  const fields: readonly Field[] = [
    ['id', client.id],
    ['addr', client.address],
    ['laddr', client.localAddress],
    // Node does not expose a socket's file descriptor.
    ['fd', -1],
    ['name', client.name],
    ['age', secondsSince(client.connectedMs)],
    ['idle', secondsSince(client.lastActiveMs)],
    ['flags', flags === '' ? 'N' : flags],
    ['db', 0],
    ['sub', 0],
    ['psub', 0],
    ['ssub', 0],
    ['multi', transaction?.count ?? -1],
    ['watch', watching?.count ?? 0],
    ...memoryFields(client),
    ['events', 'r'],
    ['cmd', client.lastCommand],
    ['user', 'default'],
    ['redir', -1],
    ['resp', client.protocol],
    ['lib-name', client.libraryName],
    ['lib-ver', client.libraryVersion],
  ];
  return `${fields.map(([name, value]) => `${name}=${value}`).join(' ')}\n`;
}

/** Sizes in bytes. Fields for per-client buffers that only Redis has are 0. */
function memoryFields({
  transaction,
  watchedKeys: watching,
  buffered,
}: ClientState): readonly Field[] {
  const { requestBytes, replyBytes: answerBytes } = buffered();
  const queuedBytes = transaction?.length ?? 0;
  return [
    ['qbuf', requestBytes],
    ['qbuf-free', 0],
    ['argv-mem', 0],
    ['multi-mem', queuedBytes],
    ['rbs', 0],
    ['rbp', 0],
    ['obl', 0],
    ['oll', answerBytes > 0 ? 1 : 0],
    ['omem', answerBytes],
    ['tot-mem', requestBytes + queuedBytes + (watching?.length ?? 0) + answerBytes],
  ];
}
