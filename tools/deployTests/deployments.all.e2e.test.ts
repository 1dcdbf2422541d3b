/**
 * Runs the command lines and environments of the files in `deploy` as plain processes, and
 * performs the procedures of the manual on them.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import type { Redis } from 'ioredis';
import { afterEach, describe, expect, it } from 'vitest';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { ioredisClient } from '../../bench/harness/ioredisClient.js';
import { eventually, shortSleep } from '../../properties/testSupport/eventually.js';
import { triesAll } from '../../properties/testSupport/sampling.js';
import {
  composeHosts,
  imageInstructions,
  kubernetesHosts,
  password,
  statefulSet,
  systemdHosts,
} from './deployFiles.fixture.js';
import { type Host, Network } from './hosts.fixture.js';
import { isWaiting, manualBlock, perform } from './manualSteps.fixture.js';

let network: Network;
let load: Load | undefined;

afterEach(async () => {
  await load?.stop();
  await network.remove();
});

function connect({ ip, spec }: Host): Redis {
  const port = Number(spec.env['RAFTCHART_REDIS']!.split(':')[1]);
  return ioredisClient(port, { host: ip, password, retryStrategy: null });
}

/** Writes new keys through every server, and remembers those that were acknowledged. */
class Load {
  readonly #acknowledged: string[] = [];
  readonly #writers = network.hosts.map((host) => this.#write(host));
  #isStopped = false;

  async progress(): Promise<void> {
    const count = this.#acknowledged.length;
    await eventually(() => expect(this.#acknowledged.length).toBeGreaterThan(count + 20));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }

  async expectNothingLost(hosts = network.hosts): Promise<void> {
    await this.stop();
    for (const host of hosts) {
      const read = () => {
        const client = connect(host);
        return client.mget(this.#acknowledged).finally(() => client.disconnect());
      };
      expect(await eventually(read)).toEqual(this.#acknowledged);
    }
  }

  async #write(host: Host): Promise<void> {
    let client = connect(host);
    for (let number = 0; ; number++) {
      await shortSleep();
      if (this.#isStopped) return client.disconnect();
      const key = `${host.spec.names[0]} ${number}`;
      const isDone = (await client.set(key, key).catch(() => undefined)) === 'OK';
      if (isDone) this.#acknowledged.push(key);
      else if (client.status === 'end') client = connect(host);
    }
  }
}

async function allReady(path = '/ready'): Promise<void> {
  for (const host of network.hosts) await host.responds(path, /^200 /u);
}

async function rollingRestart(between = (_host: Host) => {}): Promise<void> {
  load = new Load();
  for (const host of network.hosts) {
    await load.progress();
    await host.main.kill('SIGTERM');
    expect(host.main.exitStatus, host.main.output()).toBe(0);
    between(host);
    host.start();
    await host.responds('/ready', /^200 /u);
  }
  await load.progress();
  await load.expectNothingLost();
}

async function loseVolume(host: Host): Promise<void> {
  await host.main.kill();
  host.replaceVolume();
  host.start();
  await host.responds('/ready', isWaiting);
  expect(readdirSync(host.pathOf(host.spec.volume))).toEqual([]);
}

/** Returns the manual's block for a lost volume, adapted to add a server instead. */
const addition = (program: string, id: string): string =>
  manualBlock('A lost volume', program).replace('replace s3', 'add').replaceAll('s4', id);

/** Performs the manual's three repairs. `certify` gives a host the certificate for an id. */
async function repair(program: string, certify = (_host: Host, _id: string) => {}): Promise<void> {
  const [first, second, third] = network.hosts as [Host, Host, Host];
  await loseVolume(third);
  certify(third, 's4');
  await perform(network, manualBlock('A lost volume', program));
  await allReady();
  await load!.expectNothingLost();

  // Two empty servers would be the majority of a second cluster.
  await Promise.all([second, third].map(loseVolume));
  await first.responds('/ready', /^503 /u);
  expect(await first.get('/live')).toMatch(/^200 /u);
  await perform(network, manualBlock('A lost majority', program));
  certify(third, 's5');
  await perform(network, addition(program, 's5'));
  await third.responds('/ready', /^200 server s5 /u);
  await load!.expectNothingLost([first, third]);

  await perform(network, manualBlock('Back up', program));
  const client = connect(first);
  await eventually(() => client.flushall());
  client.disconnect();
  certify(third, 's3');
  await perform(network, manualBlock('Restore', program));
  await allReady();
  await load!.expectNothingLost();
  // Nothing was written outside the volume, into the working directory.
  for (const host of network.hosts)
    expect(readdirSync(host.pathOf('/')).join()).toMatch(/^(?:data|etc,var)$/u);
}

describe.runIf(triesAll && process.platform === 'linux')('a cluster', () => {
  it('from compose.yaml passes its health check, gets a second group and is repaired', async () => {
    network = new Network(composeHosts());
    const check: string[] = JSON.parse(imageInstructions()['HEALTHCHECK']!.split(' CMD ')[1]!);
    const first = network.hosts[0]!;
    const [start, inits] = manualBlock('Docker Compose', 'docker').split(/^(?=servers=)/mu);
    await perform(network, start!);
    expect(await first.spawn(check).ended).toBe(1);
    await perform(network, inits!);
    await allReady();
    await eventually(async () => expect(await first.spawn(check).ended).toBe(0));
    await perform(network, inits!.replaceAll(' init ', ' init --groups 2 '));
    await rollingRestart();
    await allReady('/ready?group=main/2');
    await first.responds('/metrics', /_shards\{server="s1",group="main"\} 8192\n/u);
    await repair('docker');
  });

  it('from raftchart.service uses TLS, survives a rolling restart, and is repaired', async () => {
    network = new Network(systemdHosts());
    const authority = createAuthority('servers');
    const certify = (host: Host, id: string): void => {
      const { cert, key } = authority.issue({ uris: [`raftchart://north/${id}`] });
      const files = { TLS_CA: authority.cert, TLS_CERT: cert, TLS_KEY: key };
      mkdirSync(host.pathOf('/etc/raftchart'), { recursive: true });
      for (const [name, text] of Object.entries({ ...files, PASSWORD_FILE: `${password}\n` }))
        writeFileSync(host.pathOf(host.spec.env[`RAFTCHART_${name}`]!), text);
    };
    for (const [i, host] of network.hosts.entries()) certify(host, `s${i + 1}`);
    await perform(network, manualBlock('systemd', 'sudo'));
    await allReady();
    const expiry = /^raftchart_certificate_expiry_timestamp_seconds\{.*"server"\} (\d+)$/mu;
    const [, seconds] = expiry.exec(await network.hosts[0]!.get('/metrics'))!;
    expect(Number(seconds)).toBeGreaterThan(Date.now() / 1_000);
    await rollingRestart();
    await repair('sudo', certify);
  });

  it('from kubernetes.yaml survives new IP addresses, is repaired, shrinks and grows', async () => {
    network = new Network(kubernetesHosts());
    const [container] = statefulSet().spec.template.spec.containers;
    const [start, inits] = manualBlock('Kubernetes', 'kubectl').split(/^(?=servers=)/mu);
    await perform(network, start!);
    await allReady(container.startupProbe.httpGet.path);
    await allReady(container.livenessProbe.httpGet.path);
    await perform(network, inits!);
    await allReady(container.readinessProbe.httpGet.path);
    await rollingRestart((host) => network.assignNewIp(host));
    await repair('kubectl');

    const last = network.hosts[2]!;
    await eventually(() => last.run('raftchart member remove s3 --connect raftchart-0:7001'));
    expect(await last.main.ended).toBe(0);
    expect(last.main.stdout).toContain('stopped, because it was removed from its cluster');
    last.start();
    await last.responds('/ready', /^503 the server was removed from its cluster, and waits/u);
    expect(await last.get('/live')).toMatch(/^200 /u);
    await last.run('rm -r /data/server');
    await perform(network, addition('kubectl', 's4'));
    await allReady();
    for (const { main } of network.hosts) {
      await main.kill('SIGTERM');
      expect(main.exitStatus).toBe(0);
      expect(main.stdout).toContain('stopped, because it received SIGTERM');
      for (const line of main.output().trim().split('\n'))
        expect(JSON.parse(line)).toMatchObject({ group: 'main', level: expect.any(String) });
    }
  });
});
