/** Keeps one development server for each folder, and restarts it with the machines of each call. */

import path from 'node:path';
import process from 'node:process';
import { copyValue } from '../../../../actors/basics/copyValue.js';
import { oneLine } from '../../../../actors/basics/sanitizeText.js';
import type { CallOptions, WatchOptions } from '../../../../actors/client/asyncClient.js';
import { flushSenders } from '../../../../actors/client/busySenders.js';
import { Deadline } from '../../../../actors/client/deadline.js';
import { RaftError } from '../../../../actors/raftError.js';
import type { ReadOptions } from '../../../../actors/server.js';
import { systemClock } from '../../../../actors/time/clock.js';
import { defaultTimeoutMs } from '../../../../actors/time/retry.js';
import { EventLogger } from '../../../platform/operations/monitoring/eventLogging.js';
import type { Replicated } from '../../replicate.js';
import type { DevServer, DevServerOptions } from './devServer.js';
import { DevStore, unfitText } from './devStore.js';
import { platformOf, prepareFolder } from './nodeDevFolder.js';
import { type DevHttp, listenForDevelopment } from './nodeDevHttp.js';

const signals = ['SIGINT', 'SIGTERM'] as const;

/** The servers by folder. The map is global, because a bundler may evaluate this module again. */
const servers = ((globalThis as Record<symbol, unknown>)[Symbol.for('raftchart.devServers')] ??=
  new Map()) as Map<string, DevServer>;

export async function loadMachines(
  machines: Replicated<any>,
  options: DevServerOptions,
): Promise<DevServer> {
  const folder = path.resolve(options.folder ?? '.raftchart');
  const known = servers.get(folder);
  const server =
    known instanceof ReloadingServer ? known : new ReloadingServer(folder, known?.stop());
  servers.set(folder, server);
  await server.load(machines, options);
  return server;
}

const signalListeners = new WeakSet<object>();

class ReloadingServer implements DevServer {
  readonly isDirect = true;
  readonly clock = systemClock();
  readonly #folder: string;
  /** The end of the latest reload or stop. It rejects while no server runs. */
  #ready: Promise<unknown>;
  #store: DevStore | undefined;
  #http: DevHttp | undefined;
  #lastPort = 0;
  /** The wait of `stop` for queued events. A later reload must not overtake that stop. */
  #flush: Promise<void> | undefined;
  readonly #commands = new Set<Promise<unknown>>();

  constructor(folder: string, folderReleased: Promise<void> = Promise.resolve()) {
    this.#folder = folder;
    this.#ready = folderReleased;
    signalListeners.add(this.#onSignal);
  }

  get url(): string | undefined {
    return this.#http && `http://127.0.0.1:${this.#http.port}`;
  }

  async load(machines: Replicated<any>, options: DevServerOptions): Promise<void> {
    if (this.#flush !== undefined) await this.#flush;
    return this.#enqueue(async () => {
      await this.#close();
      await this.#open(machines, options);
    });
  }

  async stop(): Promise<void> {
    this.#flush ??= flushSenders([this], this.clock);
    if (this.#flush !== undefined) await this.#flush;
    this.#flush = undefined;
    return this.#enqueue(async () => {
      await this.#close().finally(() => this.#trapSignals('off'));
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  execute(command: unknown, options?: CallOptions): Promise<unknown> {
    const [copy, deadline] = [copyValue(command), new Deadline(this.clock, options)];
    return this.#withServer(deadline, (server) => {
      const result = server.execute(copy, deadline.nextOptions());
      const forget = () => this.#commands.delete(result);
      this.#commands.add(result);
      result.then(forget, forget);
      return result;
    });
  }

  query(query: unknown, options?: ReadOptions): Promise<unknown> {
    return this.#read('query', copyValue(query), new Deadline(this.clock, options));
  }

  watch(query: unknown, options?: WatchOptions): Promise<unknown> {
    return this.#read('watch', copyValue(query), new Deadline(this.clock, options));
  }

  #enqueue(change: () => Promise<void>): Promise<void> {
    const done = this.#ready.then(change, change);
    this.#ready = done;
    return done;
  }

  async #withServer<T>(
    deadline: Deadline,
    call: (server: DevStore['server']) => Promise<T>,
  ): Promise<T> {
    for (let ready; ready !== this.#ready;)
      await deadline.wait((ready = this.#ready).catch(() => {}));
    if (this.#store !== undefined) return call(this.#store.server);
    throw new RaftError('RAFT_STOPPED', 'notDone', 'the development server is not running');
  }

  /** Repeats a read that a reload has interrupted. */
  async #read(method: 'query' | 'watch', query: unknown, deadline: Deadline): Promise<unknown> {
    const ready = this.#ready;
    try {
      return await this.#withServer(deadline, (server) =>
        server[method](query, deadline.nextOptions()),
      );
    } catch (error) {
      if (ready === this.#ready || (error as RaftError).code !== 'RAFT_STOPPED') throw error;
      return this.#read(method, query, deadline);
    }
  }

  async #open(machines: Replicated<any>, options: DevServerOptions): Promise<void> {
    const { port = 7300, access, origins, onUnfit } = options;
    const assumedCharts = await prepareFolder(this.#folder);
    const store = new DevStore(machines, platformOf(this.#folder), assumedCharts);
    const { server } = store;
    const forgotten = await store.start(onUnfit === 'forget').catch(this.#explain);
    if (forgotten.length > 0) console.error(unfitText(forgotten, 'were forgotten'));
    logProblems(server);
    this.#store = store;
    this.#trapSignals('on');
    if (port === false) return;
    try {
      const address = { port: port || this.#lastPort };
      this.#http = await listenForDevelopment({
        machines,
        server,
        connection: this,
        access,
        origins,
        ...address,
      });
      this.#lastPort = this.#http.port;
    } catch (error) {
      await this.#close();
      throw error;
    }
  }

  readonly #explain = (cause: RaftError): never => {
    if (cause.code !== 'RAFT_DIVERGED') throw cause;
    const problem = 'the edit changes steps that an earlier release of raftchart has logged';
    const remedy = `undo the edit for one start, or delete ${this.#folder}`;
    // The rest of the cause is advice for production.
    const message = `${problem}: ${remedy} (${cause.message.split('. ', 1)[0]})`;
    throw new RaftError('RAFT_DIVERGED', 'notDone', message, { cause });
  };

  async #close(): Promise<void> {
    const [store, http] = [this.#store, this.#http];
    [this.#store, this.#http] = [undefined, undefined];
    await http?.close();
    // The command of a watcher may have a timeout of minutes.
    const deadline = new Deadline(this.clock, { timeoutMs: defaultTimeoutMs });
    await deadline.wait(Promise.allSettled(this.#commands)).catch(() => {});
    await store?.server.stop();
  }

  #trapSignals(mode: 'on' | 'off'): void {
    for (const signal of signals) process.off(signal, this.#onSignal);
    if (mode === 'on')
      for (const signal of signals) process.prependListener(signal, this.#onSignal);
  }

  /** Stops, and then lets the signal end the process, unless the app handles it. */
  readonly #onSignal = (signal: NodeJS.Signals): void => {
    // This listener runs first, because those of the app may remove themselves.
    const isHandled = process.listeners(signal).some((it) => !signalListeners.has(it));
    // Some listeners end the process only if they find no other.
    if (isHandled) process.off(signal, this.#onSignal);
    void this.stop()
      .catch(console.error)
      .then(
        () => isHandled || process.listenerCount(signal) > 0 || process.kill(process.pid, signal),
      );
  };
}

/** Prints failures and retries. A pause of the process, as at a breakpoint, is no problem here. */
function logProblems(server: DevStore['server']): void {
  const logger = new EventLogger(
    () => performance.now(),
    (line, level) => (level === 'warn' || level === 'error') && console.error(oneLine(line, 4_000)),
  );
  server.events$.subscribe((event) => {
    if (event.type !== 'stalled') logger.onEvent(event);
  });
}
