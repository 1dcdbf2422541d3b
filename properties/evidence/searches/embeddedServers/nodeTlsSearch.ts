/**
 * The workload of the search `sessions` that uses certificates. Clients and a second server come
 * with random ones, and exactly the entitled ones get in. Meanwhile the files of the server are
 * replaced: by those of a new CA, or by unusable ones, which must change nothing.
 */
import { writeFileSync } from 'node:fs';
import { createClient } from '../../../../actors/client/createClient.js';
import { bootstrapServer, createServer, joinServer } from '../../../../actors/server.js';
import { memoryStore } from '../../../../actors/store/memoryStore.js';
import {
  type Authority,
  type Claims,
  createAuthority,
} from '../../../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { tcpClientPort } from '../../../../actors/transport/tcp/nodeTcpClientPort.js';
import { tcpTransport } from '../../../../actors/transport/tcp/nodeTcpTransport.js';
import {
  type TlsOptions,
  type TlsSource,
  tlsFiles,
} from '../../../../actors/transport/tcp/nodeTls.js';
import { addressOf, clusterName } from '../../../../testSupport/virtualNode/networks.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import type { LedgerServer } from './embeddedCluster.js';
import { ledger } from './ledger.js';

const law = 'Certificates Decide';
const ignore = (): void => {};
/** The interval at which a server reads its files again, in ms. */
const reloadMs = 10_000;

const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playTls(seed: number): Promise<string | undefined> {
  const node = new VirtualNode(seed);
  return node.run(() => new TlsRun(node).play());
}

function credentialsOf(authority: Authority, id: string, claims?: Claims): TlsOptions {
  const uris = ['https://example.org', `raftchart://${clusterName}/${id}`];
  return { ca: authority.cert, ...authority.issue({ uris, dnsNames: ['host'], ...claims }) };
}

class TlsRun {
  readonly #node: VirtualNode;
  readonly #clientCa: Authority | undefined;
  readonly #token: string | undefined;
  #serverCa = createAuthority('first');
  #untrustedCa = createAuthority('second');
  readonly #notices: string[] = [];

  constructor(node: VirtualNode) {
    this.#node = node;
    this.#clientCa = node.dice.oneIn(2) ? createAuthority('clients') : undefined;
    this.#token = node.dice.pick(['secret', undefined]);
  }

  async play(): Promise<void> {
    const node = this.#node;
    const [defective, message] = this.#drawDefect();
    await node.checkRejects(law, this.#start('s1', this.#write(defective)), message);
    const server = await this.#start('s1', this.#write(credentialsOf(this.#serverCa, 's1')));
    await server.query(0);
    node.checkEqual(law, 'the notices of valid files', this.#notices, []);
    const accepted: number[] = [];
    for (let id = 0; id < 6; id++) {
      if (id === 3) await this.#replaceFiles();
      if (await this.#tryClient(id)) accepted.push(id);
    }
    node.checkEqual(law, 'the ledger', await server.query(0), accepted);
    await this.#tryPeer(server);
    await server.stop();
  }

  /** Returns credentials that a server cannot use, and the cause that it must name. */
  #drawDefect(): readonly [TlsOptions, RegExp] {
    const authority = this.#untrustedCa;
    const [own, other] = [credentialsOf(authority, 's1'), credentialsOf(authority, 's2')];
    const part = this.#node.dice.pick(['ca', 'cert', 'key']);
    return this.#node.dice.pick<[TlsOptions, RegExp]>([
      [other, /is not for raftchart/u],
      [credentialsOf(authority, 's1', { years: [2000, 2029] }), /expired/u],
      [{ ...own, key: other.key }, /does not match/u],
      [{ ...own, cert: own.key }, /has the type PRIVATE KEY/u],
      [{ ...own, [part]: '' }, new RegExp(`/${part} is empty`, 'u')],
      [{ ...own, [part]: own[part]!.slice(0, 99) }, /is truncated/u],
      [{ ...own, [part]: own[part]!.replace(/\n.{8}/u, '\n') }, /is damaged/u],
      [{ ...own, [part]: 'text' }, /not in PEM form/u],
    ]);
  }

  #write(credentials: TlsOptions): TlsSource {
    const parts = { ...credentials, ...(this.#clientCa && { clientCa: this.#clientCa.cert }) };
    const paths = Object.entries(parts).map(([part, text]) => {
      writeFileSync(this.#node.pathOf(part), text!);
      return [part, this.#node.pathOf(part)];
    });
    return tlsFiles(Object.fromEntries(paths) as TlsOptions);
  }

  async #start(id: string, tls: TlsSource): Promise<LedgerServer> {
    const store = memoryStore({ defer: (run) => this.#node.clock.defer(run) });
    const member = { id, cluster: clusterName, servers: { [id]: addressOf(id) }, store };
    await (id === 's1' ? bootstrapServer : joinServer)(member);
    const transport = tcpTransport({ tls, clientToken: this.#token });
    this.#notices.length = 0;
    transport.notices$.subscribe((it) => it.type === 'refused' && this.#notices.push(it.reason));
    const stateMachine = () => ledger(ignore, () => ignore);
    const server = createServer({ ...member, transport, stateMachine });
    await server.start();
    return server;
  }

  async #replaceFiles(): Promise<void> {
    const node = this.#node;
    const mixed = { ...credentialsOf(this.#untrustedCa, 's1'), ca: this.#serverCa.cert };
    if (node.dice.oneIn(2)) this.#write(node.dice.oneIn(3) ? mixed : this.#drawDefect()[0]);
    else {
      [this.#serverCa, this.#untrustedCa] = [this.#untrustedCa, this.#serverCa];
      this.#write(credentialsOf(this.#serverCa, 's1'));
    }
    await node.sleep(reloadMs);
  }

  async #tryClient(id: number): Promise<boolean> {
    const [node, entitledCa] = [this.#node, this.#clientCa ?? this.#serverCa];
    const issuer = node.dice.pick([entitledCa, this.#serverCa, this.#untrustedCa, undefined]);
    const trusted = node.dice.oneIn(6) ? this.#untrustedCa : this.#serverCa;
    const token = node.dice.pick([this.#token, 'outdated', undefined]);
    const tls = { ca: trusted.cert, ...issuer?.issue({}) };
    const port = tcpClientPort({ cluster: clusterName, servers: [addressOf('s1')], tls, token });
    const client = createClient({ port });
    const isAccepted = await succeeds(client.execute({ id }, { timeoutMs: 40 }));
    await client.stop();
    const isEntitled = issuer === entitledCa || token === 'secret';
    node.checkEqual(law, `client ${id}`, isAccepted, isEntitled && trusted === this.#serverCa);
    return isAccepted;
  }

  async #tryPeer(server: LedgerServer): Promise<void> {
    const issuer = this.#node.dice.pick([this.#serverCa, this.#clientCa ?? this.#untrustedCa]);
    const peer = await this.#start('s2', {
      ...credentialsOf(issuer, 's2'),
      ca: this.#serverCa.cert,
    });
    const hasJoined = await succeeds(server.changeMembers({ add: { s2: addressOf('s2') } }));
    this.#node.checkEqual(law, 'the peer', hasJoined, issuer === this.#serverCa);
    await peer.stop();
  }
}
