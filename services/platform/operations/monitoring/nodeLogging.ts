/** Logs the events of servers that are embedded in an app. */
import process from 'node:process';
import { assertKnownOptions, type KnownOptions } from '../../../../machines/basics/knownOptions.js';
import { EventLogger, StateChangeTracker } from './eventLogging.js';
import { Logger, type LoggerOptions, type LogLevel, type LogRecord } from './logger.js';
import { type Monitorable, type MonitoredServer, serversOf, sourceOf } from './source.js';

export interface LogOptions extends Pick<LoggerOptions, 'format' | 'level'> {
  /** Receives each line, and the record that it was made from. Default: writes to stderr. */
  readonly write?: LoggerOptions['write'] | undefined;
}

/** For each Raft server that prints its problems by default, the function that ends this. */
const defaultLogs = new WeakMap<object, () => void>();

/** Creates a logger on Node's clock. Its timer does not keep the process alive. */
export function nodeLogger(options: LogOptions & Pick<LoggerOptions, 'sourceOf'>): Logger {
  const { write = (line) => process.stderr.write(`${line}\n`) } = options;
  const schedule = (ms: number, run: () => void) => {
    const timer = setTimeout(run, ms).unref();
    return () => clearTimeout(timer);
  };
  return new Logger({
    ...options,
    write,
    clock: { schedule },
    time: () => new Date().toISOString(),
  });
}

const knownLogOptions: KnownOptions<LogOptions> = { write: true, format: true, level: true };

/**
 * Logs role changes and the events that need attention, as `raftchart serve` does. Accepts a
 * server, a cluster, a key-value server, or a list of them. Returns a function that stops logging.
 * For a server of `serveMachines`, this replaces its default log of warnings and errors.
 *
 * @example
 * ```ts
 * import { createCluster, fromReducer } from 'raftchart';
 * import { logEvents, publishEvents } from 'raftchart/node';
 *
 * const stateMachine = fromReducer({ initial: 0, apply: (state) => ({ state, result: state }) });
 * const cluster = await createCluster({ servers: 1, stateMachine });
 * logEvents(cluster, { format: 'json', level: 'warn' });
 * for (const server of cluster.servers.values()) publishEvents(server);
 * await cluster.stop();
 * ```
 */
export function logEvents(servers: Monitorable, options: LogOptions = {}): () => void {
  assertKnownOptions('logEvents', options, knownLogOptions);
  const logger = nodeLogger(options);
  let isStopped = false;
  const log = (record: LogRecord) => isStopped || logger.log(record);
  for (const [target, name] of serversOf(servers)) {
    const source = sourceOf(target, name);
    for (const { actor } of source.servers()) defaultLogs.get(actor)?.();
    for (const server of source.servers()) logStateChanges(server, log);
    if (source.onLog === undefined) for (const server of source.servers()) logNotices(server, log);
    else source.onLog(log);
  }
  return () => {
    isStopped = true;
    logger.flush();
  };
}

/** Prints a server's warnings and errors, until `logEvents` or the returned function is called. */
export function logByDefault(server: Monitorable): () => void {
  const stop = logEvents(server, { level: 'warn', write: (line) => console.error(line) });
  for (const { actor } of sourceOf(server).servers()) defaultLogs.set(actor, stop);
  return stop;
}

type Log = (record: LogRecord) => unknown;

function logStateChanges({ actor, name }: MonitoredServer, log: Log): void {
  const source = { server: actor.id, group: name };
  const tracker = new StateChangeTracker();
  actor.events$.subscribe((event) => {
    if (event.type === 'failed')
      log({ ...source, level: 'error', message: `has failed: ${event.error.message}` });
    else if (event.type === 'changed')
      tracker.changesIn({ [source.group]: event.status }).forEach(log);
  });
}

function logNotices({ actor, name }: MonitoredServer, log: Log): void {
  const { transport, clock } = actor.dependencies;
  const source = { server: actor.id, group: name };
  const eventLogger = new EventLogger(
    () => clock.monotonicMs(),
    (message: string, level: LogLevel) => log({ ...source, level, message }),
  );
  actor.events$.subscribe((event) => eventLogger.onEvent(event));
  transport.notices$.subscribe((notice) => {
    if (notice.type === 'refused')
      log({ ...source, level: 'warn', about: notice.peer, message: notice.reason });
  });
}
