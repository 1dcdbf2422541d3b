/** Reads what the files in `deploy` would run. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parse, parseAllDocuments } from 'yaml';

export const password = 'a-password';

export type Environment = Readonly<Record<string, string>>;

/** A container or a machine. */
export interface HostSpec {
  /** The first name is the one that commands use. */
  readonly names: readonly string[];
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

/** The arguments of each instruction in the last stage of the Dockerfile. */
export function imageInstructions(): Readonly<Record<string, string>> {
  const text = deployText('Dockerfile').replaceAll(/\s*\\\n\s*/gu, ' ');
  const lines = text.slice(text.lastIndexOf('\nFROM ')).matchAll(/^([A-Z]+) (.*)$/gmu);
  return Object.fromEntries([...lines].map(([, name, args]) => [name, args]));
}

export const imageEnvironment = (): Environment =>
  assignments(imageInstructions()['ENV']!.split(' '));

function container(names: readonly string[], volume: string, env: Environment, args?: string[]) {
  const { ENTRYPOINT = '', CMD = '' } = imageInstructions();
  const command: string[] = [...JSON.parse(ENTRYPOINT), ...(args ?? JSON.parse(CMD))];
  return { names, volume, command, env: { ...imageEnvironment(), ...env } };
}

export function composeHosts(): readonly HostSpec[] {
  const text = deployText('compose.yaml').replace(/\$\{RAFTCHART_PASSWORD.*\}/u, password);
  const { services } = parse(text, { merge: true });
  return Object.entries<any>(services).map(([name, { environment, volumes, command }]) =>
    container([name], volumes[0].split(':')[1], environment, command),
  );
}

export const kubernetesObjects = (): any[] =>
  parseAllDocuments(deployText('kubernetes.yaml')).map((document) => document.toJS());

export const maintenancePod = (): any => parse(deployText('maintenance.yaml'));

export const statefulSet = (): any =>
  kubernetesObjects().find(({ kind }) => kind === 'StatefulSet');

export function kubernetesHosts(): readonly HostSpec[] {
  const { metadata, spec } = statefulSet();
  const [{ args, env: variables, volumeMounts }] = spec.template.spec.containers;
  return Array.from({ length: spec.replicas }, (_, ordinal) => {
    const pod = `${metadata.name}-${ordinal}`;
    const fields: Environment = { 'metadata.name': pod, 'metadata.namespace': 'default' };
    const env: Record<string, string> = {};
    for (const { name, value, valueFrom } of variables) {
      env[name] =
        value?.replaceAll(/\$\((\w+)\)/gu, (_text: string, other: string) => env[other]) ??
        (valueFrom.secretKeyRef === undefined ? fields[valueFrom.fieldRef.fieldPath] : password);
    }
    const name = `${pod}.${spec.serviceName}`;
    return container([pod, name, `${name}.default.svc`], volumeMounts[0].mountPath, env, args);
  });
}

/** The environment file is adapted to each machine, as the manual says. */
export function systemdHosts(): readonly HostSpec[] {
  const unit = deployText('raftchart.service');
  const values = (key: string) =>
    [...unit.matchAll(new RegExp(`^${key}=(.*)$`, 'gmu'))].flatMap(([, text]) => text!.split(' '));
  const file = deployText('raftchart.env');
  return [1, 2, 3].map((number) => {
    const lines = file.replaceAll('10.0.0.1', `10.0.0.${number}`).match(/^\w+=.*$/gmu)!;
    return {
      names: [`10.0.0.${number}`],
      command: values('ExecStart'),
      env: assignments([...values('Environment'), ...lines]),
      volume: `/var/lib/${values('StateDirectory')[0]}`,
    };
  });
}
