/** The billing application in the soak: its worker, its clients, its bank and its deploys. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { ManagedProcess } from '../../../cli/managedProcess.js';
import { sleep } from '../../../cli/polling.js';
import type { Client } from '../../../services/replicated/clientTypes.js';
import { type Application, type Fault, type Site, shuffled } from './application.js';
import { Bank } from './bank.js';
import { billingModule, journalText, nameOf, type Revision } from './billingModule.js';
import { Customer, isNotDone } from './customer.js';
import type { Installations } from './installation.js';
import type { JournalClient, JournalWriter } from './journal.js';
import { ownUsage } from './probe.js';
import type { Usage } from './resources.js';
import { hangMs, unlessHung } from './timeline.js';

const leaseMs = 3_000;
/** The bank confirms this late, so that faults hit charges that are made but not yet recorded. */
const confirmationMs = 200;
const customerPauseMs = 500;

export class Billing implements Application {
  readonly auditor = actorJournals(() => this.#client!);
  readonly writers = [0, 1, 2, 3].map(() => ({ client: this.auditor, kind: 'call' as const }));
  readonly workloads = [1, 2].map((n) => () => this.#serveCustomer(n * customerPauseMs));
  readonly requiredCounts = ['charges', 'charges repeated with their key', 'messages to accounts'];
  readonly faults: readonly Fault[] = [
    { name: 'kill worker', endsSurvivors: true, run: () => this.#killWorker() },
    { name: 'freeze worker', run: () => this.#freezeWorker() },
    { name: 'deploy', endsSurvivors: true, run: () => this.#migrate() },
    { name: 'rollback', endsSurvivors: true, run: () => this.#deployAndRollBack() },
  ];
  readonly #site: Site;
  readonly #installations: Installations;
  readonly #bank: Bank;
  readonly #bankPort: number;
  readonly #bankServer: Server;
  #version = 1;
  #client: Client | undefined;
  #worker: ManagedProcess | undefined;
  #workerCount = 0;

  constructor(site: Site, installations: Installations, bankPort: number) {
    this.#site = site;
    this.#installations = installations;
    this.#bank = new Bank(site.timeline);
    this.#bankPort = bankPort;
    this.#bankServer = bankServer(this.#bank).listen(bankPort, '127.0.0.1');
    this.#install({ version: 1, isEdited: false });
  }

  async startClients(): Promise<void> {
    await this.#replaceWorker(async () => {
      const old = this.#client;
      this.#client = await this.#connect();
      await old?.stop();
    });
  }

  async withBulkClient(use: (client: JournalWriter) => Promise<void>): Promise<void> {
    const client = await this.#connect();
    await use(actorJournals(() => client));
    await client.stop();
  }

  async usage(): Promise<Record<string, Usage>> {
    const worker = await this.#site.cluster.supervisor.usageOf(this.#worker!);
    // The floods of this process make its resident memory swing by over 100 MB.
    const { residentMB: _, ...clients } = ownUsage();
    return { worker, clients };
  }

  async stop(): Promise<void> {
    await this.#client!.stop();
    await this.#site.cluster.supervisor.stop(this.#worker!, 'SIGTERM');
    this.#bankServer.close();
  }

  async #serveCustomer(pauseMs: number): Promise<Customer> {
    const { newKey, timeline } = this.#site;
    const customer = new Customer(newKey('customer'), () => this.#client!, timeline);
    await customer.payAll(this.#bank);
    await sleep(pauseMs);
    return customer;
  }

  async #connect(): Promise<Client> {
    const { cluster, timeline } = this.#site;
    const path = join(cluster.installation.packageFolder, 'dist/exports/node.js');
    const { connect } = await import(pathToFileURL(path).href);
    return timeline.retry('call', 'connect', () => connect(cluster.addresses));
  }

  /** Writes the module with which servers and workers start from now on. */
  #install(revision: Revision): void {
    // Both releases run the module, so it must not use a feature that only the candidate has.
    const source = join(this.#installations.previous.packageFolder, 'examples/billing');
    const example = readFileSync(join(source, 'machines.ts'), 'utf8');
    const text = billingModule(example, revision, `http://127.0.0.1:${this.#bankPort}`);
    for (const { folder } of Object.values(this.#installations)) {
      copyFileSync(join(source, 'customers.ts'), join(folder, 'customers.ts'));
      writeFileSync(join(folder, nameOf(revision)), text);
    }
    this.#site.cluster.moduleName = nameOf(revision);
  }

  async #startWorker(): Promise<void> {
    const { cluster } = this.#site;
    const { mainPath, folder } = cluster.installation;
    const flags = [`--servers=${cluster.addresses}`, `--lease-ms=${leaseMs}`];
    const args = [mainPath, 'worker', join(folder, cluster.moduleName!), ...flags];
    this.#worker = cluster.supervisor.spawn(`worker${++this.#workerCount}`, args);
    await this.#worker.waitForOutput(/runs the activities/u, hangMs);
  }

  /** Starts a new worker, and keeps the old one until `meanwhile` is done, as the manual says. */
  async #replaceWorker(meanwhile: () => Promise<void>): Promise<void> {
    const old = this.#worker;
    await this.#startWorker();
    await meanwhile();
    if (old !== undefined) await this.#site.cluster.supervisor.stop(old, 'SIGTERM');
  }

  async #killWorker(): Promise<boolean> {
    const { cluster, timeline } = this.#site;
    await unlessHung('a charge', once(this.#bankServer, 'charged'));
    const restart = async (): Promise<void> => {
      await cluster.supervisor.stop(this.#worker!, 'SIGKILL');
      await this.#startWorker();
    };
    await timeline.excusing(['charge'], restart, leaseMs);
    return true;
  }

  async #freezeWorker(): Promise<boolean> {
    const { timeline, random } = this.#site;
    await unlessHung('a charge', once(this.#bankServer, 'charged'));
    await timeline.excusing(['charge'], async () => {
      this.#worker!.signal('SIGSTOP');
      await sleep(leaseMs / 2 + random(leaseMs));
      this.#worker!.signal('SIGCONT');
    });
    return true;
  }

  async #migrate(): Promise<boolean> {
    const version = ++this.#version;
    await this.#deploy({ version, isEdited: false });
    await this.#site.cluster.untilAll(
      'the version',
      ({ versions }) => versions?.active === version,
    );
    return true;
  }

  /** Deploys an edit to some or all servers, and takes it back. */
  async #deployAndRollBack(): Promise<boolean> {
    const { cluster, random } = this.#site;
    const servers = shuffled(this.#site, cluster.members).slice(random(3));
    const edited = { version: this.#version, isEdited: true };
    if (servers.length === cluster.members.length) await this.#deploy(edited);
    else {
      this.#install(edited);
      await cluster.rollingRestart(servers);
    }
    await this.#deploy({ ...edited, isEdited: false }, servers);
    return true;
  }

  /** Resolves when the deploy is complete, and a step has run the new code. */
  async #deploy(revision: Revision, servers = this.#site.cluster.members): Promise<void> {
    const { cluster, timeline } = this.#site;
    timeline.note(`deploys ${nameOf(revision)}`);
    this.#install(revision);
    await this.#replaceWorker(() => cluster.rollingRestart(shuffled(this.#site, servers)));
    await cluster.until('the end of the deploy', async () => {
      const http = `--http=${cluster.addressOf(cluster.members[0]!, 'http')}`;
      const args = [cluster.installation.mainPath, 'actors', 'list', '--deploy', '--json', http];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: hangMs });
      if (JSON.parse(stdout).isComplete !== true) throw new Error(stdout.replaceAll(/\s+/gu, ' '));
      return true;
    });
    const journal = this.#client!.actor('journal', 'deployed');
    const step = () => journal.execute({ type: 'plain', tag: '' });
    const { snapshot } = await timeline.retry('call', 'a step of the new code', step);
    await timeline.retry('call', 'forget of that step', () => journal.forget());
    const { code } = snapshot.context;
    if (code !== nameOf(revision)) timeline.violate(`${code} runs instead of ${nameOf(revision)}`);
  }
}

/** Returns the bank's HTTP server, which emits `charged` between a charge and its confirmation. */
function bankServer(bank: Bank): Server {
  const server = createServer((request, response) => {
    const respond = async (body: unknown): Promise<void> => {
      const { customer, cents } = body as { customer: string; cents: number };
      const result = bank.charge(String(request.headers['idempotency-key']), customer, cents);
      if (result.status === 200) {
        server.emit('charged');
        await sleep(confirmationMs);
      }
      response.writeHead(result.status, { 'retry-after': '0.1' }).end(JSON.stringify(result));
    };
    void json(request).then(respond, () => response.destroy());
  });
  return server;
}

function actorJournals(client: () => Client): JournalClient {
  const journal = (key: string) => client().actor('journal', key);
  return {
    async append(key, tag, type) {
      try {
        const options = type === 'costly' ? { timeoutMs: 2_000 } : {};
        const { snapshot } = await journal(key).execute({ type, key, tag }, options);
        return { type: 'done', length: journalText(snapshot.context).length };
      } catch (error) {
        return { type: isNotDone(error) ? 'notDone' : 'unknown', reason: (error as Error).message };
      }
    },
    read: async (key) => journalText((await journal(key).find())?.context),
    remove: (key) => journal(key).forget(),
    keys: async () => (await client().list({ limit: 1_000 })).instances.map(({ key }) => key),
  };
}
