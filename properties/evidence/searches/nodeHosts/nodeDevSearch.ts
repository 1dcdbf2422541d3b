/**
 * The workload of the search `sessions` that uses the development server, on a real folder. Edits
 * arrive while calls are in flight, and some do not fit the instances.
 */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { createActor, waitFor } from 'xstate';
import type { DevServer } from '../../../../services/replicated/server/dev/devServer.js';
import { resetFolder } from '../../../../services/replicated/server/dev/nodeDevFolder.js';
import { loadMachines } from '../../../../services/replicated/server/dev/nodeReloadingServer.js';
import { assertNothingLingers } from '../../../../testSupport/runs/nodeLeftovers.js';
import { VirtualNode } from '../../../../testSupport/virtualNode/nodeVirtualNode.js';
import { Journals } from './journals.js';

const unfitLaw = 'Unfit Charts Change Nothing';

/** Plays one run. Returns a description of what went wrong, if anything did. */
export function playDevServer(seed: number): Promise<string | undefined> {
  const [node, lines, error] = [
    new VirtualNode(seed),
    [] as string[],
    Reflect.get(console, 'error'),
  ];
  console.error = (line) => lines.push(String(line));
  return node.run(() => new DevRun(node, lines).play()).finally(() => (console.error = error));
}

class DevRun {
  readonly #node: VirtualNode;
  /** What the server has printed. */
  readonly #lines: string[];
  readonly #journals: Journals;
  readonly #folder: string;
  #state = 'open';

  constructor(node: VirtualNode, lines: string[]) {
    [this.#node, this.#lines] = [node, lines];
    [this.#journals, this.#folder] = [new Journals(node), node.pathOf('dev')];
  }

  async play(): Promise<void> {
    const [node, journals] = [this.#node, this.#journals];
    const baseline = process.listenerCount('SIGTERM');
    const checkHandlers = (count: number) =>
      node.checkEqual('Clean Stop', 'handlers', process.listenerCount('SIGTERM') - baseline, count);
    await this.#useForeignFolder();
    const server = await this.#load();
    const steps = [
      () => this.#edit(server),
      () => this.#editWrongly(server),
      () => this.#forgetUnfit(),
      () => this.#reset(server),
    ];
    for (const step of node.dice.subset(2, 2, steps)) {
      await journals.write(server);
      await step();
      await journals.verify(server);
      checkHandlers(1);
    }
    await assertNothingLingers(node.clock, () => [server]);
    await server.stop();
    await node.checkRejects('Clean Stop', journals.write(server), /^RAFT_STOPPED notDone/u);
    checkHandlers(0);
    node.checkEqual('True Events', 'the printed problems', this.#lines, []);
  }

  #load(state = this.#state, onUnfit?: 'forget'): Promise<DevServer> {
    const machines = this.#journals.build(++this.#journals.edition, state);
    return loadMachines(machines, { folder: this.#folder, port: false, onUnfit });
  }

  async #useForeignFolder(): Promise<void> {
    const [node, folder] = [this.#node, this.#node.pathOf('project')];
    mkdirSync(folder);
    writeFileSync(join(folder, 'log'), 'of another program');
    const loading = loadMachines(this.#journals.machines, { folder, port: false });
    await node.checkRejects('Own Folder', loading, /holds something other/u);
    await resetFolder(folder);
    node.checkEqual('Own Folder', 'a foreign folder', readdirSync(folder), ['log']);
  }

  /** Earlier calls end on the old machines, later ones wait for the new, and watchers go on. */
  async #edit(server: DevServer): Promise<void> {
    const journals = this.#journals;
    const keys = [...journals.expected.keys()];
    const watchers = keys.map((key) =>
      createActor(journals.machines.actor(server, 'journal', key)),
    );
    for (const watcher of watchers) watcher.start();
    await this.#node.sleep(20);
    const earlier = journals.write(server);
    await this.#node.sleep(0);
    await this.#node.sleep(0);
    await Promise.all([earlier, this.#load(), journals.write(server)]);
    for (const [n, watcher] of watchers.entries()) {
      const { length } = journals.expected.get(keys[n]!)!;
      await waitFor(watcher, ({ context }: any) => context.entries?.length === length);
      watcher.stop();
    }
  }

  async #editWrongly(server: DevServer): Promise<void> {
    await this.#node.checkRejects(unfitLaw, this.#load('typo'), this.#listing('^RAFT_VERSION'));
    await this.#node.checkRejects(unfitLaw, this.#journals.verify(server), /^RAFT_STOPPED/u);
    await this.#load();
  }

  async #forgetUnfit(): Promise<void> {
    this.#state = 'renamed';
    this.#journals.machines = this.#journals.build(0, this.#state);
    await this.#load(this.#state, 'forget');
    const printed = this.#lines.splice(0).join('\n');
    this.#node.check(this.#listing('forgotten').test(printed), unfitLaw, 'it printed', printed);
    this.#journals.expected.clear();
  }

  /** Matches a message that names every instance, in order. */
  #listing(heading: string): RegExp {
    const names = [...this.#journals.expected.keys()].sort().map((key) => `journal "${key}"`);
    return new RegExp([heading, ...names].join('.*\\n.*'), 'u');
  }

  async #reset(server: DevServer): Promise<void> {
    await this.#node.checkRejects('Own Folder', resetFolder(this.#folder), /^RAFT_STORE_LOCKED/u);
    await server.stop();
    await resetFolder(this.#folder);
    this.#journals.expected.clear();
    await this.#load();
  }
}
