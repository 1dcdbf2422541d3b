/** Runs the command lines and environments of the files in `deploy` as plain processes. */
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
  type HostSpec,
  imageInstructions,
  kubernetesHosts,
  manualCommands,
  password,
  statefulSet,
  systemdHosts,
} from './deployFiles.fixture.js';
import { type Host, Network } from './hosts.fixture.js';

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

  async expectNothingLost(): Promise<void> {
    await this.stop();
    for (const host of network.hosts) {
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

const isWaiting = /^503 .*waits for "raftchart init"/u;

async function allReady(path = '/ready'): Promise<void> {
  for (const host of network.hosts) await host.responds(path, /^200 /u);
}

async function startAll(specs: readonly HostSpec[], prepare = (_host: Host, _id: string) => {}) {
  network = new Network(specs);
  for (const [i, host] of network.hosts.entries()) {
    prepare(host, `s${i + 1}`);
    host.start();
  }
  for (const host of network.hosts) await host.responds('/ready', isWaiting);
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

describe.runIf(triesAll && process.platform === 'linux')('a cluster', () => {
  it('from compose.yaml passes its health check, and survives a rolling restart', async () => {
    await startAll(composeHosts());
    const check: string[] = JSON.parse(imageInstructions()['HEALTHCHECK']!.split(' CMD ')[1]!);
    const first = network.hosts[0]!;
    expect(await first.spawn(check).ended).toBe(1);
    const commands = manualCommands('Docker Compose');
    await Promise.all(commands.map(([name, line]) => network.host(name).run(`${line} --groups 2`)));
    await allReady();
    await eventually(async () => expect(await first.spawn(check).ended).toBe(0));
    expect(await first.get('/ready')).toContain('main/2');
    await rollingRestart();
  });

  it('from raftchart.service uses TLS, and survives a rolling restart', async () => {
    const authority = createAuthority('servers');
    await startAll(systemdHosts(), (host, id) => {
      const { cert, key } = authority.issue({ uris: [`raftchart://north/${id}`] });
      mkdirSync(host.pathOf('/etc/raftchart'), { recursive: true });
      for (const [name, text] of Object.entries({ CA: authority.cert, CERT: cert, KEY: key }))
        writeFileSync(host.pathOf(host.spec.env[`RAFTCHART_TLS_${name}`]!), text);
    });
    const [, line] = manualCommands('systemd')[0]!;
    await Promise.all(network.hosts.map((host, i) => host.run(line.replace('s1 ', `s${i + 1} `))));
    await allReady();
    const expiry = /^raftchart_certificate_expiry_timestamp_seconds\{.*"server"\} (\d+)$/mu;
    const [, seconds] = expiry.exec(await network.hosts[0]!.get('/metrics'))!;
    expect(Number(seconds)).toBeGreaterThan(Date.now() / 1_000);
    await rollingRestart();
  });

  it('from kubernetes.yaml survives new IP addresses and a lost volume', async () => {
    await startAll(kubernetesHosts());
    const [container] = statefulSet().spec.template.spec.containers;
    await allReady(container.startupProbe.httpGet.path);
    await allReady(container.livenessProbe.httpGet.path);
    const commands = manualCommands('Kubernetes');
    await Promise.all(commands.map(([pod, line]) => network.host(pod).run(line)));
    await allReady(container.readinessProbe.httpGet.path);
    await rollingRestart((host) => network.assignNewIp(host));

    const loseVolume = async (host: Host) => {
      await host.main.kill();
      host.replaceVolume();
      network.assignNewIp(host);
      host.start();
      await host.responds('/ready', isWaiting);
      expect(readdirSync(host.pathOf(host.spec.volume))).toEqual([]);
    };
    const [join, replace] = manualCommands('A lost volume');
    const pod = network.host(join![0]);
    await loseVolume(pod);
    await eventually(() => pod.run(join![1]));
    await pod.responds('/ready', /^503 server s4 of main is not a member yet/u);
    await eventually(() => network.host(replace![0]).run(replace![1]));
    await allReady();
    await load!.expectNothingLost();

    // Two empty servers would be the majority of a second cluster.
    const [survivor, ...others] = network.hosts;
    await Promise.all(others.map(loseVolume));
    await survivor!.responds('/ready', /^503 /u);
    expect(await survivor!.get('/live')).toMatch(/^200 /u);
    for (const { main } of network.hosts) {
      await main.kill('SIGTERM');
      expect(main.exitStatus).toBe(0);
      for (const line of main.output().trim().split('\n'))
        expect(JSON.parse(line)).toMatchObject({ group: 'main', level: expect.any(String) });
    }
  });
});
