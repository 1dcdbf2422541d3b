/** Tests of which advertised addresses a native client accepts. */
import { expect, it } from 'vitest';
import { encodeReport } from '../../membersFormat.js';
import type { MemberStatus } from '../../observing/status.js';
import { voterAddresses } from '../clusterClient.js';
import { reportOf } from '../leaderWatch.js';
import { mayDial, type TcpClientOptions } from './nodeTcpClient.js';

function advertisedAddresses(bytes: Uint8Array, clientOptions: TcpClientOptions) {
  const voters = voterAddresses(reportOf({ type: 'done', index: 1, bytes }) ?? { members: [] });
  return voters.filter((address) => mayDial(clientOptions, address));
}

const options = { cluster: 'main', servers: ['127.0.0.1:1'] };

function report(members: readonly MemberStatus[]): Uint8Array {
  const rest = { cluster: 'main', founding: '', index: 1, isCommitted: true };
  return encodeReport({ ...rest, members, wanted: [], retired: [] });
}

const reportWithRemote = report([
  { id: 'a', address: '127.0.0.1:1', role: 'voter' },
  { id: 'b', address: '10.0.0.2:1', role: 'voter' },
]);

it('accepts a remote address only if TLS or remote plain text is enabled', () => {
  const hosts = (overrides: object) =>
    advertisedAddresses(reportWithRemote, { ...options, ...overrides }).map(({ host }) => host);
  expect(hosts({})).toEqual(['127.0.0.1']);
  expect(hosts({ plainTextBeyondLoopback: true })).toEqual(['127.0.0.1', '10.0.0.2']);
  expect(hosts({ tls: { ca: '', cert: '', key: '' } })).toEqual(['127.0.0.1', '10.0.0.2']);
});

it('accepts only voters with valid addresses', () => {
  const members = report([
    { id: 'a', address: '127.0.0.1:1', role: 'learner' },
    { id: 'b', address: '127.0.0.1:2', role: 'leaving' },
    { id: 'c', address: 'c', role: 'voter' },
    { id: 'd', address: '127.0.0.1:4', role: 'voter' },
  ]);
  expect(advertisedAddresses(members, options)).toEqual([{ host: '127.0.0.1', port: 4 }]);
});

it('ignores a malformed report', () => {
  for (const text of ['', '{', 'null', '{}', '{"members":7}', '{"members":[null]}'])
    expect(advertisedAddresses(new TextEncoder().encode(text), options)).toEqual([]);
});
