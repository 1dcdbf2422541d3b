/**
 * Connects a `serve` process to its supervisor, which is either the terminal or the parent `start`
 * process. The supervisor receives the server's reports and tells it when to stop.
 */
import process from 'node:process';
import type { Address } from '../../../actors/transport/address.js';
import { addressText } from '../../../actors/transport/address.js';
import type { ServerId } from '../../../machines/state/entry.js';
import { StateChangeTracker } from '../../../services/platform/operations/monitoring/eventLogging.js';
import type {
  LogFormat,
  LogLevel,
  LogRecord,
} from '../../../services/platform/operations/monitoring/logger.js';
import { nodeLogger } from '../../../services/platform/operations/monitoring/nodeLogging.js';
import { noteStopSignal } from '../../terminal/moduleHandlers.js';
import type { ServerMessage, SupervisorCommand } from './supervisorMessages.js';

/** How a server stops: `handOver` transfers leadership first, and `now` does not. */
export type StopMode = 'handOver' | 'now';

export interface Supervisor {
  report(report: ServerMessage): void;
  /**
   * Calls `stop` when the server should stop, possibly more than once. `reason` is absent if the
   * supervisor itself has asked, and needs no report.
   */
  onStopRequest(stop: (mode: StopMode, reason?: string) => void): void;
  /** Logs why the process exits, whatever the log level. */
  reportExit(record: LogRecord): void;
  close(): void;
}

/**
 * A signal that arrives within this time of the first signal counts as a duplicate. Duplicates
 * occur because the terminal signals both npm and npm's children, and npm then forwards the signal
 * to the children.
 */
const duplicateSignalWindowMs = 300;

export interface LogFlags {
  readonly logFormat?: LogFormat;
  readonly logLevel?: LogLevel;
}

type ServeLogOptions = LogFlags & {
  readonly cluster: string;
  readonly redis?: Address;
  readonly machines?: unknown;
};

/**
 * Returns a supervisor that logs the server's reports. State changes go to stdout, and everything
 * else to stderr. The first signal stops the server gracefully, and a second one exits immediately.
 */
export function terminalSupervisor(
  options: ServeLogOptions,
  id: () => ServerId,
  abort: (message: string) => void,
): Supervisor {
  const { cluster, redis, logFormat: format, logLevel: level } = options;
  const kind = options.machines === undefined ? 'Redis' : 'admin';
  const clientsText = redis === undefined ? '' : ` (${kind} clients on ${addressText(redis)})`;
  const states = new StateChangeTracker();
  const loggerOptions: Parameters<typeof nodeLogger>[0] = {
    format,
    sourceOf({ server, group, isProcessWide }) {
      const name = `server ${server} of cluster ${cluster}${clientsText}`;
      return (states.hasSeveralGroups || group !== cluster) && !isProcessWide
        ? `${name}: ${group}`
        : name;
    },
    write: (line, { isState }) => (isState === true ? console.log(line) : console.error(line)),
  };
  const logger = nodeLogger({ ...loggerOptions, level });
  const logForProcess = (record: Pick<LogRecord, 'level' | 'message' | 'isState'>) =>
    logger.log({ server: id(), group: cluster, isProcessWide: true, ...record });
  return {
    report(report) {
      if (report.type === 'log') logger.log(report.record);
      else if (report.type === 'status')
        for (const record of states.changesIn(report.groups)) logger.log(record);
      else if (report.type === 'listening')
        logForProcess({ level: 'info', message: 'up; Ctrl-C stops it', isState: true });
    },
    reportExit(record) {
      logger.flush();
      nodeLogger(loggerOptions).log(record);
    },
    onStopRequest(stop) {
      let firstSignalMs: number | undefined;
      const onSignal = (signal: NodeJS.Signals): void => {
        noteStopSignal(signal);
        firstSignalMs ??= performance.now();
        if (performance.now() - firstSignalMs < duplicateSignalWindowMs)
          return stop('handOver', `it received ${signal}`);
        abort('exiting immediately on a second signal; requests in flight may still take effect');
      };
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal);
    },
    close: () => logger.flush(),
  };
}

/** Reports to `start` over IPC. The server stops if the parent process exits. */
export function ipcSupervisor(server: ServerId, group: string): Supervisor {
  const report = (message: ServerMessage): void => {
    if (process.connected) process.send?.(message, undefined, undefined, () => {});
  };
  process.on('warning', ({ message }) => {
    const record = { server, group, about: 'node', message, isProcessWide: true };
    report({ type: 'log', record: { ...record, level: 'warn' } });
  });
  return {
    report,
    reportExit: (record) => report({ type: 'log', record }),
    onStopRequest(stop) {
      // Ignore these signals: the terminal sends them to the whole process group, but the parent
      // process decides the order in which the servers stop.
      for (const signal of ['SIGINT', 'SIGHUP'] as const) process.on(signal, () => {});
      process.on('SIGTERM', () => stop('handOver', 'it received SIGTERM'));
      process.on('message', (command: SupervisorCommand) => {
        if (command.type === 'stop') stop('now');
      });
      process.on('disconnect', () => stop('now'));
      if (!process.connected) stop('now');
    },
    close() {
      if (process.connected) process.disconnect!();
    },
  };
}
