/** Reads what the files in `deploy` would run. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse, parseAllDocuments } from 'yaml';

export const password = 'a-password';
export const adminToken = 'a-token-for-repairs';

export type Environment = Readonly<Record<string, string>>;

/** A container or a machine. */
export interface HostSpec {
  /** The first name is the one that commands use. */
  readonly names: readonly string[];
  readonly service: Service;
  /** The contents of the files that are mounted, by their paths. */
  readonly files?: Environment;
  readonly command: readonly string[];
  readonly env: Environment;
  /** The folder that survives a restart. */
  readonly volume: string;
}

export const deployPath = (name: string): string =>
  fileURLToPath(new URL(`../../deploy/${name}`, import.meta.url));

export const deployText = (name: string): string => readFileSync(deployPath(name), 'utf8');

function assignments(words: readonly string[]): Environment {
  return Object.fromEntries(words.map((word) => word.split(/=(.*)/u, 2)));
}

/** The folder of the Dockerfile for each service, relative to `deploy`. */
export const folders = { store: './', actors: '../examples/billing/' } as const;

export type Service = keyof typeof folders;

/** The variables that the manual tells an operator to export. */
export const secrets: Readonly<Record<Service, Environment>> = {
  store: { RAFTCHART_PASSWORD: password },
  actors: {
    RAFTCHART_PASSWORD: password,
    ADMIN_TOKEN: adminToken,
    CONSOLE_TOKEN: 'a-token-for-readers',
  },
};

/** The arguments of each instruction in the last stage of a Dockerfile. */
export function imageInstructions(service: Service): Readonly<Record<string, string>> {
  const text = deployText(`${folders[service]}Dockerfile`).replaceAll(/\s*\\\n\s*/gu, ' ');
  const lines = text.slice(text.lastIndexOf('\nFROM ')).matchAll(/^([A-Z]+) (.*)$/gmu);
  return Object.fromEntries([...lines].map(([, name, args]) => [name, args]));
}

export const imageEnvironment = (service: Service): Environment =>
  assignments(imageInstructions(service)['ENV']!.split(' '));

function container(service: Service, env: Environment, args?: string[]) {
  const { ENTRYPOINT = '', CMD = '' } = imageInstructions(service);
  const command: string[] = [...JSON.parse(ENTRYPOINT), ...(args ?? JSON.parse(CMD))];
  return { service, command, env: { ...imageEnvironment(service), ...env } };
}

/** Returns the containers of a service's Compose file. */
export function composeHosts(service: Service): readonly HostSpec[] {
  const valueOf = (name: string): string => secrets[service][name] ?? '""';
  const text = deployText(`${folders[service]}compose.yaml`);
  const file = parse(
    text.replaceAll(/\$\{(\w+).*\}/gu, (_, name) => valueOf(name)),
    { merge: true },
  );
  const secretFile = (name: string) => [
    `/run/secrets/${name}`,
    valueOf(file.secrets[name].environment),
  ];
  return Object.entries<any>(file.services).map(([name, fields]) => ({
    ...container(service, fields.environment, fields.command?.split(' ')),
    ...(fields.entrypoint && { command: fields.entrypoint.split(' ') }),
    names: [name],
    volume: fields.volumes?.[0].split(':')[1] ?? '/data',
    files: Object.fromEntries(fields.secrets?.map(secretFile) ?? []),
  }));
}

export const kubernetesObjects = (): any[] =>
  parseAllDocuments(deployText('kubernetes.yaml')).map((document) => document.toJS());

export const maintenancePod = (): any => parse(deployText('maintenance.yaml'));

export const statefulSet = (): any =>
  kubernetesObjects().find(({ kind }) => kind === 'StatefulSet');

export function kubernetesHosts(service: Service): readonly HostSpec[] {
  const { metadata, spec } = statefulSet();
  const [{ args, env: variables, volumeMounts }] = spec.template.spec.containers;
  const secret: Environment = { password, 'admin-token': secrets[service]['ADMIN_TOKEN'] ?? '' };
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const pod = `${metadata.name}-${ordinal}`;
    const fields: Environment = { 'metadata.name': pod, 'metadata.namespace': 'default' };
    const env: Record<string, string> = {};
    for (const { name, value, valueFrom } of variables) {
      env[name] =
        value?.replaceAll(/\$\((\w+)\)/gu, (_text: string, other: string) => env[other]) ??
        (valueFrom.secretKeyRef === undefined
          ? fields[valueFrom.fieldRef.fieldPath]
          : secret[valueFrom.secretKeyRef.key]);
    }
    const name = `${pod}.${spec.serviceName}`;
    return {
      ...container(service, env, args),
      names: [pod, name, `${name}.default.svc`],
      volume: volumeMounts[0].mountPath,
    };
  });
}

/** The environment file is adapted to each machine, as the manual says. */
export function systemdHosts(service: Service): readonly HostSpec[] {
  const unit = deployText('raftchart.service');
  const values = (key: string) =>
    [...unit.matchAll(new RegExp(`^${key}=(.*)$`, 'gmu'))].flatMap(([, text]) => text!.split(' '));
  const file = deployText('raftchart.env').replaceAll(
    /^#(?=\w)/gmu,
    service === 'actors' ? '' : '#',
  );
  return [1, 2, 3].map((number) => {
    const lines = file.replaceAll('10.0.0.1', `10.0.0.${number}`).match(/^\w+=.*$/gmu)!;
    return {
      service,
      files: {
        '/etc/raftchart/password': `${password}\n`,
        '/etc/raftchart/admin-token': `${adminToken}\n`,
      },
      names: [`10.0.0.${number}`],
      command: values('ExecStart'),
      env: assignments([...values('Environment'), ...lines]),
      volume: `/var/lib/${values('StateDirectory')[0]}`,
    };
  });
}
