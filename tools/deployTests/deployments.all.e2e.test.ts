/**
 * Runs the command lines and environments of the deployment files as plain processes, and performs
 * the procedures of the manual on them. The actors are those of `examples/billing`.
 */
import { readdirSync } from 'node:fs';
import process from 'node:process';
import { afterEach, describe, expect, it } from 'vitest';
import { createAuthority } from '../../actors/testSupport/nodeTlsCertificates.fixture.js';
import { eventually, hangTimeoutMs } from '../../testSupport/eventually.js';
import {
  composeHosts,
  type Environment,
  folders,
  type HostSpec,
  imageInstructions,
  kubernetesHosts,
  password,
  type Service,
  statefulSet,
  systemdHosts,
} from './deployFiles.fixture.js';
import { type Host, Network } from './hosts.fixture.js';
import { ActorLoad, KeyLoad, type Load } from './loads.fixture.js';
import { isWaiting, manualBlock, perform } from './manualSteps.fixture.js';

let network: Network;
let load: Load | undefined;

afterEach(async () => {
  await load?.stop();
  await network.remove();
});

function createNetwork(specs: readonly HostSpec[], env: Environment = { TOKEN: password }): void {
  const client = { ...specs[0]!, names: ['client'], env };
  network = new Network(specs.slice(0, 3), [client, ...specs.slice(3)]);
}

const hasActors = (): boolean => network.hosts[0]!.spec.service === 'actors';
const startLoad = (): Load => (hasActors() ? new ActorLoad(network) : new KeyLoad(network));
const withTwoGroups = (block: string): string => block.replaceAll(' init ', ' init --groups 2 ');

async function bothGroupsReady(): Promise<void> {
  await allReady();
  const share = new RegExp(`_shards\\{.*/2"\\} ${hasActors() ? 128 : 8_192}\n`, 'u');
  for (const host of network.hosts) await host.responds('/metrics', share);
}

const authority = createAuthority('servers');

/** Gives a host the certificate for an id, if it uses TLS. */
function certify(host: Host, id: string): void {
  const { cert, key } = authority.issue({ uris: [`raftchart://north/${id}`] });
  for (const [name, text] of Object.entries({ CA: authority.cert, CERT: cert, KEY: key })) {
    const file = host.spec.env[`RAFTCHART_TLS_${name}`];
    if (file !== undefined) host.writeFile(file, text);
  }
}

async function startUnits(service: Service, adapt = (block: string) => block): Promise<void> {
  const specs = systemdHosts(service);
  createNetwork(specs, specs[0]!.env);
  for (const [i, host] of network.hosts.entries()) certify(host, `s${i + 1}`);
  certify(network.host('client'), 'client');
  await perform(network, adapt(manualBlock('systemd', 'sudo')));
}

/** Pays an invoice through the API tier, the worker and the bank of the billing example. */
async function payInvoice(): Promise<void> {
  const [api, worker] = [network.host('api'), network.host('worker')];
  const tiers = [api, worker, network.host('bank')];
  for (const file of ['index.html', 'assets/main.js']) api.writeFile(`/page/dist/${file}`, '');
  for (const host of tiers) host.start();
  await worker.responds('/ready', /^200 /u);
  await api.main.waitForOutput(/listening/u, hangTimeoutMs);
  const headers = { authorization: 'Bearer ann', 'content-type': 'application/json' };
  const call = async (path: string, init?: RequestInit): Promise<string> =>
    (await fetch(`http://${api.ip}:8000/api/invoices${path}`, { headers, ...init })).text();
  await call('/1', { method: 'PUT', body: '{"title":"Tea","cents":5}' });
  await call('/1/pay', { method: 'POST', body: '{}' });
  await eventually(async () => expect(await call('')).toContain('Receipt R-1001'));
  for (const { main } of tiers) await main.kill();
}

async function allReady(path = '/ready'): Promise<void> {
  for (const host of network.hosts) await host.responds(path, /^200 /u);
}

async function writeSome(): Promise<void> {
  load = startLoad();
  await load.progress();
  await load.stop();
}

async function rollingRestart(between = (_host: Host) => {}): Promise<void> {
  load = startLoad();
  for (const host of network.hosts) {
    await load.progress();
    await host.main.kill('SIGTERM');
    expect(host.main.exitStatus, host.main.output()).toBe(0);
    between(host);
    host.start();
    await host.responds('/ready', /^200 /u);
  }
  await load.progress();
  await load.expectNothingLost(network.hosts);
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

async function replaceThird(program: string): Promise<void> {
  const third = network.hosts[2]!;
  await loseVolume(third);
  certify(third, 's4');
  await perform(network, manualBlock('A lost volume', program));
  await allReady();
  await load!.expectNothingLost(network.hosts);
}

/** Performs all repairs of the manual. */
async function repair(program: string, loseMajority = async () => {}): Promise<void> {
  const [first, , third] = network.hosts as [Host, Host, Host];
  await perform(network, manualBlock('Replicated actors', program));
  await replaceThird(program);

  await loseMajority();
  await perform(network, manualBlock('A lost majority', program));
  certify(third, 's5');
  await perform(network, addition(program, 's5'));
  await third.responds('/ready', /^200 server s5 /u);
  await load!.expectNothingLost([first, third]);

  await perform(network, manualBlock('Back up', program));
  certify(third, 's3');
  await perform(network, manualBlock('Restore', program));
  await bothGroupsReady();
  await load!.expectNothingLost(network.hosts);
  // Nothing was written outside the volume, into the working directory.
  for (const host of network.hosts)
    expect(readdirSync(host.pathOf('/')).join()).toMatch(/^(?:data|etc,var)$/u);
}

describe.runIf(process.platform === 'linux')('a cluster', () => {
  it('from compose.yaml passes its health check, gets a second group and is repaired', async () => {
    createNetwork(composeHosts('store'));
    const check: string[] = JSON.parse(
      imageInstructions('store')['HEALTHCHECK']!.split(' CMD ')[1]!,
    );
    const first = network.hosts[0]!;
    const [start, inits] = manualBlock('Docker Compose', 'docker').split(/^(?=servers=)/mu);
    await perform(network, start!);
    expect(await first.spawn(check).ended).toBe(1);
    await perform(network, inits!);
    await allReady();
    await eventually(async () => expect(await first.spawn(check).ended).toBe(0));
    await perform(network, withTwoGroups(inits!));
    await rollingRestart();
    await allReady('/ready?group=main/2');
    await bothGroupsReady();
    await replaceThird('docker');
    await perform(network, manualBlock('Back up', 'docker'));
  });

  it('from the billing example charges an invoice, and is repaired', async () => {
    createNetwork(composeHosts('actors'));
    await perform(network, manualBlock('In containers', 'docker', `${folders.actors}README.md`));
    await bothGroupsReady();
    await payInvoice();
    for (const command of ['status', 'shards status', 'shards remove main/2 --dry-run'])
      expect(
        await eventually(() => network.host('s1').run(`raftchart ${command} --connect s1:7001`)),
      ).toContain('INSTANCES');
    await writeSome();
    await repair('docker');
  });

  it.each([
    ['raftchart.service also serves keys', () => startUnits('store')],
    [
      'kubernetes.yaml also serves keys',
      () => {
        createNetwork(kubernetesHosts('store'));
        return perform(network, manualBlock('Kubernetes', 'kubectl'));
      },
    ],
  ])('from %s', async (_, start) => {
    await start();
    await allReady();
    await writeSome();
    await load!.expectNothingLost(network.hosts);
  });

  it('from raftchart.service uses TLS, and is repaired', async () => {
    await startUnits('actors', withTwoGroups);
    await bothGroupsReady();
    const expiry = /^raftchart_certificate_expiry_timestamp_seconds\{.*"server"\} (\d+)$/mu;
    const [, seconds] = expiry.exec(await network.hosts[0]!.get('/metrics'))!;
    expect(Number(seconds)).toBeGreaterThan(Date.now() / 1_000);
    await writeSome();
    await repair('sudo');
  });

  it('from kubernetes.yaml survives new IP addresses, is repaired, shrinks and grows', async () => {
    createNetwork(kubernetesHosts('actors'));
    const [container] = statefulSet().spec.template.spec.containers;
    const [start, inits] = manualBlock('Kubernetes', 'kubectl').split(/^(?=servers=)/mu);
    await perform(network, start!);
    await allReady(container.startupProbe.httpGet.path);
    await allReady(container.livenessProbe.httpGet.path);
    await perform(network, withTwoGroups(inits!));
    await allReady(container.readinessProbe.httpGet.path);
    await bothGroupsReady();
    await rollingRestart((host) => network.assignNewIp(host));
    await repair('kubectl', async () => {
      // Two empty servers would be the majority of a second cluster.
      const [first, ...others] = network.hosts;
      await Promise.all(others.map(loseVolume));
      await first!.responds('/ready', /^503 /u);
      expect(await first!.get('/live')).toMatch(/^200 /u);
    });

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
        expect(JSON.parse(line)).toMatchObject({
          group: expect.stringMatching(/^main/u),
          level: expect.any(String),
        });
    }
  });
});
