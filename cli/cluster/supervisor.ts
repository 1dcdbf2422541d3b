/**
 * Connects a `serve` process to its supervisor, which is either the terminal or the parent `start`
 * process. The supervisor receives the server's reports and tells it when to stop.
 */
import process from 'node:process';
import type { Status } from '../../actors/observing/status.js';
import type { ServerId } from '../../machines/entry.js';
import type { Notice } from '../../services/kv/nodeKvServer.js';
import type { GroupStatuses, ServerMessage, SupervisorCommand } from './supervisorMessages.js';

/** How a server stops: `handOver` transfers leadership first, and `now` does not. */
export type StopMode = 'handOver' | 'now';

/** Receives a server's reports, and requests its shutdown. */
export interface Supervisor {
  report(report: ServerMessage): void;
  /** Calls `stop` when the server should stop, possibly more than once. */
  onStopRequest(stop: (mode: StopMode) => void): void;
  /** Called after the server has stopped. */
  close(): void;
}

/**
 * A signal that arrives within this time of the first signal counts as a duplicate. Duplicates
 * occur because the terminal signals both npm and npm's children, and npm then forwards the signal
 * to the children.
 */
const duplicateSignalWindowMs = 300;

/** Prints reports, prefixed with `name`. One signal stops gracefully; a second exits at once. */
export function terminalSupervisor(name: string, id: ServerId): Supervisor {
  const lastLineByGroup = new Map<string, string>();
  const printStatus = (
    group: string,
    { role, term, leaderId }: Status,
    isOnlyGroup: boolean,
  ): void => {
    const leader = leaderId === undefined ? 'no leader known' : `${leaderId} leads`;
    const prefix = isOnlyGroup ? name : `${name}: ${group}`;
    const line = `${prefix}: ${role} in term ${term}, ${leader}`;
    if (line !== lastLineByGroup.get(group) && role !== 'stopped') console.log(line);
    lastLineByGroup.set(group, line);
  };
  const printStatuses = (statuses: GroupStatuses): void => {
    const groups = Object.entries(statuses);
    for (const [group, status] of groups) printStatus(group, status, groups.length === 1);
  };
  const printNotice = ({ about, line }: Notice): void =>
    console.error(about === id ? `${name}: ${line}` : `${name}: ${about}: ${line}`);
  return {
    report(report) {
      if (report.type === 'status') printStatuses(report.groups);
      else if (report.type === 'listening') console.log(`${name}: up; Ctrl-C stops it`);
      else if (report.type === 'notice') printNotice(report.notice);
    },
    onStopRequest(stop) {
      let firstSignalMs: number | undefined;
      const onSignal = (): void => {
        firstSignalMs ??= performance.now();
        if (performance.now() - firstSignalMs < duplicateSignalWindowMs) return stop('handOver');
        console.error(`${name}: exiting immediately; requests in flight may still take effect`);
        process.exit(1);
      };
      for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, onSignal);
    },
    close() {},
  };
}

/** Reports to `start` over IPC. The server stops if the parent process exits. */
export function ipcSupervisor(): Supervisor {
  const report = (message: ServerMessage): void => {
    if (process.connected) process.send?.(message, undefined, undefined, () => {});
  };
  process.on('warning', ({ message }) => {
    report({ type: 'notice', notice: { about: 'node', line: message } });
  });
  return {
    report,
    onStopRequest(stop) {
      // Ignore these signals: the terminal sends them to the whole process group, but the parent
      // process decides the order in which the servers stop.
      for (const signal of ['SIGINT', 'SIGHUP'] as const) process.on(signal, () => {});
      process.on('SIGTERM', () => stop('handOver'));
      process.on('message', (command: SupervisorCommand) => {
        if (command.type === 'stop') stop('now');
      });
      process.on('disconnect', () => stop('now'));
      if (!process.connected) stop('now');
    },
    close() {
      if (process.connected) process.disconnect();
    },
  };
}
