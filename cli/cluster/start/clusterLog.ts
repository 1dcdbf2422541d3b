/** The output of `raftchart start`: the display of the cluster, and the logs of its servers. */
import process from 'node:process';
import { StateChangeTracker } from '../../../services/platform/operations/monitoring/eventLogging.js';
import type {
  Logger,
  LogLevel,
  LogRecord,
} from '../../../services/platform/operations/monitoring/logger.js';
import { nodeLogger } from '../../../services/platform/operations/monitoring/nodeLogging.js';
import type { ClusterPlan } from '../config/localClusterLayout.js';
import type { LogFlags } from '../serve/supervisor.js';
import type { ServerRow } from './clusterTable.js';
import { type ClusterDisplay, createDisplay } from './display.js';

/** The name under which the `start` process logs its own lines. */
const ownName = 'start';

export class ClusterLog {
  readonly #cluster: string;
  readonly #display: ClusterDisplay | undefined;
  readonly #logger: Logger;
  readonly #statesByServer = new Map<string, StateChangeTracker>();

  constructor({ cluster, groups = 1 }: ClusterPlan, options: LogFlags) {
    const { logFormat: format, logLevel: level } = options;
    // With a log format, every line is a log line, and there is no table.
    const display = format === undefined ? createDisplay(process.stdout) : undefined;
    this.#cluster = cluster;
    this.#display = display;
    this.#logger = nodeLogger({
      format,
      level,
      sourceOf: ({ server, group, isProcessWide }) =>
        groups > 1 && !isProcessWide ? `${cluster} ${server}: ${group}` : `${cluster} ${server}`,
      write: (line) => (display === undefined ? console.log(line) : display.printLine(line)),
    });
  }

  log(record: LogRecord): void {
    this.#logger.log(record);
  }

  /** Prints a line that comes from the `start` process itself, not from a server. */
  printLine(line: string, level: LogLevel = 'info'): void {
    if (this.#display !== undefined) return this.#display.printLine(line);
    const source = { server: ownName, group: this.#cluster, isProcessWide: true };
    if (line !== '') this.log({ ...source, level, message: line.trim(), isState: true });
  }

  update(rows: readonly ServerRow[]): void {
    if (this.#display !== undefined) return this.#display.update(rows);
    for (const { id, groups = {} } of rows) {
      const states = this.#statesByServer.get(id) ?? new StateChangeTracker();
      this.#statesByServer.set(id, states);
      for (const record of states.changesIn(groups)) this.log(record);
    }
  }

  close(): void {
    this.#logger.flush();
    this.#display?.close();
  }
}
