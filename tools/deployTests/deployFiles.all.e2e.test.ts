/** Validates the files in `deploy` with the tools that read them. A missing tool skips its test. */
import { spawnSync } from 'node:child_process';
import process from 'node:process';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { groupAddress } from '../../cli/cluster/client/groupPorts.js';
import { hostedGroupsMax } from '../../cli/optionValues.js';
import { metricFamilies } from '../../services/platform/operations/monitoring/metrics.js';
import { needs } from '../../testSupport/programs.js';
import {
  deployPath,
  deployText,
  folders,
  imageInstructions,
  kubernetesObjects,
  maintenancePod,
  secrets,
  statefulSet,
} from './deployFiles.fixture.js';

/** Returns the output of a program that must succeed. */
function runTool([program, ...args]: readonly string[], input = ''): string {
  const env = { ...process.env, ...secrets.actors };
  const result = spawnSync(program!, args, { cwd: deployPath(''), env, input, encoding: 'utf8' });
  expect(result.status, result.stdout + result.stderr).toBe(0);
  return result.stdout + result.stderr;
}

const rules: any[] = parse(deployText('alerts.yaml')).groups[0].rules;
const dashboard = JSON.parse(deployText('dashboard.json'));
const queries: string[] = dashboard.panels.flatMap(({ targets = [] }) =>
  targets.map(({ expr }) => expr),
);
const families = metricFamilies({ atMs: 0, servers: [], commands: [], services: [] }, []);
const namesIn = (text: string) => [...new Set(text.match(/\braftchart_\w+/gu))];

describe('the alert rules and the dashboard', () => {
  it('name only metrics that exist', () => {
    const series = families.flatMap(({ name, type }) =>
      type === 'histogram' ? [`${name}_bucket`, `${name}_sum`, `${name}_count`] : name,
    );
    const names = namesIn(deployText('alerts.yaml') + deployText('dashboard.json'));
    expect(names.length).toBeGreaterThan(30);
    expect(names.filter((name) => !series.includes(name))).toEqual([]);
  });

  it('have a test that fires and one that is quiet for each rule', () => {
    const tests: any[] = parse(deployText('alerts.test.yaml')).tests;
    const cases = tests.map(({ promql_expr_test: [{ expr, exp_samples }] }) => [
      /alertname="(\w+)"/u.exec(expr)![1],
      exp_samples.length,
    ]);
    expect(cases).toEqual(rules.flatMap(({ alert }) => [1, 0].map((count) => [alert, count])));
  });

  it('lead to a section of the manual that names the alert', () => {
    const anchorOf = (section: string) =>
      section.split('\n')[0]!.toLowerCase().replaceAll(' ', '-');
    for (const { alert, annotations } of rules) {
      const [page, anchor] = annotations.runbook.split('#');
      const sections = deployText(`../${page}`).split(/^#+ /mu);
      const section = sections.find((text) => anchorOf(text) === anchor);
      expect(section ?? '', alert).toContain(`\`${alert}\``);
    }
  });

  it('find the pods of kubernetes.yaml in a job of any name', () => {
    const name = statefulSet().spec.template.metadata.labels['app.kubernetes.io/name'];
    const ofTargets = [...rules.map(({ expr }) => expr), ...queries].filter((it) =>
      /\bup\{/u.test(it),
    );
    expect(ofTargets).toHaveLength(4);
    for (const query of ofTargets) expect(query).toContain(`app_kubernetes_io_name="${name}"`);
  });

  it('pass promtool test rules', needs('promtool'), () => {
    expect(runTool(['promtool', 'test', 'rules', 'alerts.test.yaml'])).toContain('SUCCESS');
  });

  it('have valid queries in all panels', needs('promtool'), () => {
    const records = queries.map((query) => ({
      record: `panel_${queries.indexOf(query)}`,
      expr: query.replaceAll('$__rate_interval', '1m'),
    }));
    const file = JSON.stringify({ groups: [{ name: 'dashboard', rules: records }] });
    // The pipe replaces the socket that Node gives a child as its input, which has no path.
    const output = runTool(['sh', '-c', 'cat | promtool check rules /dev/stdin'], file);
    expect(output).toContain(`${queries.length} rules found`);
  });
});

describe('the files', () => {
  it('pass systemd-analyze verify', needs('systemd-analyze'), () => {
    const output = runTool(['systemd-analyze', 'verify', deployPath('raftchart.service')]);
    expect(output).not.toContain('raftchart.service');
  });

  it('make systemd restart the server after every exit', () => {
    const settings = deployText('raftchart.service').match(/^(?:Restart|StartLimit).*/gmu);
    expect(settings).toEqual(['StartLimitIntervalSec=0', 'Restart=always', 'RestartSec=2']);
  });

  it('pass docker compose config', needs('docker-compose'), () => {
    const output = runTool(['docker-compose', '--file', 'compose.yaml', 'config']);
    expect(Object.keys(parse(output).services)).toEqual(['s1', 's2', 's3']);
    const billing = runTool([
      'docker-compose',
      '--file',
      `${folders.actors}compose.yaml`,
      'config',
    ]);
    expect(parse(billing).services.worker.secrets).toMatchObject([{ source: 'password' }]);
  });

  // The package is large, so it is not a development dependency.
  const folder = process.env['KUBERNETES_MODELS'];
  const schemas = { name: 'kubernetes-models in KUBERNETES_MODELS', isInstalled: !!folder };

  it('match the schemas of Kubernetes', needs(schemas), async () => {
    const root = `${folder}/node_modules/kubernetes-models`;
    for (const object of [...kubernetesObjects(), maintenancePod()]) {
      const models = await import(`${root}/${object.apiVersion}/${object.kind}.js`);
      expect(() => new models[object.kind](object).validate(), object.kind).not.toThrow();
    }
  });

  it.each(['store', 'actors'] as const)('agree on ports, user and version: %s', (service) => {
    const { ENV, EXPOSE, USER } = imageInstructions(service);
    const { containers, securityContext } = statefulSet().spec.template.spec;
    const [{ ports, image, startupProbe, livenessProbe, readinessProbe, volumeMounts }] =
      containers;
    const portOf = (name: string) => ports.find((port: any) => port.name === name).containerPort;
    expect(ports.map((port: any) => port.containerPort).join(' ')).toBe(EXPOSE);
    const variable = service === 'actors' ? 'RAFTCHART_ADMIN' : 'RAFTCHART_REDIS';
    expect(ENV).toContain(`${variable}=0.0.0.0:${portOf('redis')}`);
    for (const { httpGet } of [startupProbe, livenessProbe, readinessProbe])
      expect(ENV).toContain(`RAFTCHART_HTTP=0.0.0.0:${portOf(httpGet.port)}`);
    expect(USER).toBe(`${securityContext.runAsUser}:${securityContext.runAsGroup}`);
    expect(image).toBe(`raftchart:${JSON.parse(deployText('../package.json')).version}`);
    const { spec } = maintenancePod();
    expect(spec).toMatchObject({ securityContext, containers: [{ image, volumeMounts }] });
  });

  it('let clients and workers reach every group', () => {
    const { spec } = kubernetesObjects().find(({ kind }) => kind === 'NetworkPolicy');
    const { ports } = spec.ingress.find(
      ({ from }: any) => from?.[0].podSelector.matchLabels['raftchart-client'],
    );
    const first = { host: 's1', port: 7101 };
    expect(ports.map(({ port }: any) => port)).toEqual(
      Array.from({ length: hostedGroupsMax }, (_, n) => groupAddress(first, n + 1).port),
    );
  });

  it('let pods find each other before they are ready', () => {
    const { serviceName, podManagementPolicy } = statefulSet().spec;
    const service = kubernetesObjects().find(
      ({ kind, metadata }) => kind === 'Service' && metadata.name === serviceName,
    );
    expect(service.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true });
    expect(podManagementPolicy).toBe('Parallel');
  });
});
