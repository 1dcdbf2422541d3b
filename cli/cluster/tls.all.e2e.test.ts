import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createClient } from '../../actors/client/createClient.js';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { tcpClientPort } from '../../actors/transport/tcp/nodeTcpClientPort.js';
import { Clerk } from '../../services/kv/clerk.js';
import { bytesCodec } from '../../services/kv/store/kvStore.js';
import { eventually } from '../../testSupport/eventually.js';
import { TempWorkspace } from '../testSupport/commandRun.fixture.js';
import { ServeCluster } from '../testSupport/serveCluster.fixture.js';

const serverCa = createAuthority('servers');
let workspace: TempWorkspace;
let cluster: ServeCluster;

beforeEach(async () => {
  workspace = new TempWorkspace();
  cluster = await ServeCluster.create(workspace, 2);
  write('ca.pem', serverCa.cert);
});

afterEach(async () => {
  cluster.closeClients();
  await workspace.remove();
});

const openRedisPort = '--redis-without-password';

function write(name: string, text: string): void {
  writeFileSync(path.join(workspace.folder, name), text);
}

/** Writes a server's certificate and key, and returns the TLS options for them. */
function tlsArgsFor(id: string, name = id): string[] {
  const { cert, key } = serverCa.issue({ uris: [`raftchart://main/${name}`] });
  write(`${id}.pem`, cert);
  write(`${id}.key`, key);
  return ['--tls-ca=ca.pem', `--tls-cert=${id}.pem`, `--tls-key=${id}.key`, openRedisPort];
}

async function expectError(run: ReturnType<ServeCluster['serve']>): Promise<string> {
  expect(await run.ended).toBe(1);
  expect(run.stderr).toMatch(/^raftchart: [^\n]+\n$/u);
  return run.stderr;
}

describe('raftchart serve with TLS', () => {
  it('elects a leader, and serves native clients that have the token', async () => {
    write('token', 'open sesame\n');
    for (const server of cluster.servers) {
      cluster.serve(server, ...tlsArgsFor(server.id), '--client-token-file=token');
    }
    await cluster.leader();
    const port = tcpClientPort({
      servers: cluster.servers.map(({ raftPort }) => `127.0.0.1:${raftPort}`),
      cluster: 'main',
      tls: { ca: serverCa.cert },
      token: 'open sesame',
    });
    const client = createClient<Uint8Array, Uint8Array, Uint8Array, Uint8Array>({
      port,
      codec: bytesCodec,
    });
    try {
      const clerk = new Clerk(client);
      await eventually(() => clerk.put('key', 'value'));
      await eventually(async () => expect(await clerk.get('key')).toBe('value'));
    } finally {
      await client.stop();
    }
  });

  it('rejects an unusable configuration in one line', async () => {
    const [s1, s2] = cluster.servers;
    const wrongCertificate = cluster.serve(s1!, ...tlsArgsFor('s1', 's2'));
    expect(await expectError(wrongCertificate)).toContain('.pem is not for raftchart://');
    const missing = cluster.serve(
      s2!,
      '--tls-ca=none.pem',
      '--tls-cert=a',
      '--tls-key=b',
      openRedisPort,
    );
    expect(await expectError(missing)).toContain('none.pem');
    const noToken = cluster.serve(s2!, ...tlsArgsFor('s2'), '--client-token-file=nowhere');
    expect(await expectError(noToken)).toContain('the client token cannot be read');
  });
});

describe('raftchart serve without TLS', () => {
  it('does not listen beyond loopback without explicit permission', async () => {
    const [server] = cluster.servers;
    const run = cluster.serve(server!, `--listen=0.0.0.0:${server!.raftPort}`);
    expect(await expectError(run)).toContain('tls');
  });
});
