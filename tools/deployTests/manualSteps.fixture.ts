/**
 * Performs the shell blocks of `docs/2-guides/operations/deployment.md` on a network of plain
 * processes. Commands of `raftchart` run as shown. Those of the platforms are emulated, and an
 * unknown one fails.
 */
import { expect } from 'vitest';
import { eventually } from '../../testSupport/eventually.js';
import { commandsOf } from '../docTests/documentBlocks.fixture.js';
import { deployText, imageEnvironment, maintenancePod } from './deployFiles.fixture.js';
import type { Host, Network } from './hosts.fixture.js';

export const isWaiting = /^503 .*waits for "raftchart init"/u;

/** Returns the shell block under a heading that uses `program`. */
export function manualBlock(
  heading: string,
  program: string,
  page = '../docs/2-guides/operations/deployment.md',
): string {
  const section = deployText(page).split(`# ${heading}\n`)[1]!.split('\n## ')[0]!;
  const blocks = [...section.matchAll(/```shell\n([^]*?)```/gu)].map(([, text]) => text!);
  return blocks.find((text) => text.includes(program))!;
}

/** Runs a block. A comment that begins with "# On" selects the machines for the next lines. */
export async function perform(network: Network, block: string): Promise<void> {
  const servers = /^servers=(.*)$/mu.exec(block)?.[1] ?? '';
  for (const part of block.replaceAll('$servers', servers).split(/^(?=# On )/mu)) {
    const [comment = '', text = ''] = /^(# .*)?([^]*)$/u.exec(part)!.slice(1);
    const named = network.hosts.filter(({ spec }) => comment.includes(spec.names[0]!));
    const machines = named.length > 0 ? named : network.hosts;
    for (const line of commandsOf(text)) await performLine(network, machines, line);
  }
}

type Step = readonly [pattern: RegExp, run: (...groups: string[]) => unknown];

async function performLine(network: Network, machines: readonly Host[], line: string) {
  const onEach = (run: (host: Host, i: number) => unknown) => Promise.all(machines.map(run));
  const stop = async ({ main }: Host) => {
    await main.kill('SIGTERM');
    expect(main.exitStatus, main.output()).toBe(0);
  };
  const start = (host: Host) => {
    host.start();
    return host.responds('/live', /^200 /u);
  };
  const deleteVolume = (host: Host) => {
    expect(host.main.isRunning, 'the volume is in use').toBe(false);
    host.replaceVolume();
  };
  const deleteVolumes = (names: string) => {
    for (const name of names.split(' '))
      deleteVolume(network.host(name.replace(/^(?:data-|raftchart_)/u, '')));
  };
  const [{ persistentVolumeClaim }] = maintenancePod().spec.volumes;
  const steps: readonly Step[] = [
    // These lines prepare or await what the network provides from the start.
    [/^(?:export |cd |servers=|npm |sudo (?:npm|useradd|install) |sudoedit )/u, () => {}],
    [/^kubectl (?:create secret|wait|(?:apply|delete) -f deploy\/maintenance.yaml$)/u, () => {}],
    [
      /^kubectl exec raftchart-maintenance -- (.*)/u,
      (command) =>
        network
          .host(persistentVolumeClaim.claimName.replace('data-', ''))
          .run(command, imageEnvironment(machines[0]!.spec.service)),
    ],
    [
      /^(?:kubectl exec( -i)? (\S+) --|docker compose exec( -T)? (\S+)) (.*)/u,
      (input, pod, noTerminal, service, command) => {
        if (pod ? command.includes(' < ') : /[<|]/u.test(command))
          expect(input ?? noTerminal, 'the option for a pipe').toBeDefined();
        network.host(pod ?? service).main.assertRunning();
        return runCommand(network.host(pod ?? service), command);
      },
    ],
    [
      /^docker compose run --rm (\S+) (.*)/u,
      (service, args) => network.host(service).run(`raftchart ${args}`),
    ],
    [
      // `sudo` passes on none of the unit's variables.
      /^sudo -u raftchart (.*)/u,
      (command) =>
        onEach((host, i) => runCommand(host, command.replace('--id s1', `--id s${i + 1}`), {})),
    ],
    [
      /^(?:kubectl scale .* --replicas=0|docker compose down|sudo systemctl stop \w+)$/u,
      () => onEach(stop),
    ],
    [
      /^docker compose down --volumes$/u,
      () => onEach((host) => stop(host).then(() => deleteVolume(host))),
    ],
    [/^(?:kubectl delete pvc|docker volume rm) (.*)/u, deleteVolumes],
    [/^sudo rm -rf \/var\/lib\/raftchart$/u, () => onEach(deleteVolume)],
    [
      /^(?:kubectl (?:apply -f \S+kubernetes.yaml|scale .* --replicas=3)$|docker compose up )/u,
      () => onEach(start),
    ],
    [/^sudo systemctl (?:start|enable --now) raftchart$/u, () => onEach(start)],
  ];
  const step = steps.find(([pattern]) => pattern.test(line));
  if (step === undefined) throw new Error(`no emulation for: ${line}`);
  await step[1](...step[0].exec(line)!.slice(1));
}

async function runCommand(host: Host, command: string, env = host.spec.env): Promise<void> {
  const run = () => host.run(command, env);
  // An operator repeats a command that needs the cluster if it meets an election.
  await (/ (?:member|actors|backup|--join) /u.test(command) ? eventually(run) : run());
  if (command.includes(' --join ')) await host.responds('/ready', /is not a member yet/u);
}
