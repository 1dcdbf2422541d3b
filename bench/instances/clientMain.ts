/** The client process of one system. It starts the system, and runs the loads that IPC requests. */
import { Loads } from './loads.js';
import { type PostgresOptions, startPostgres } from './systems/postgres.js';
import { type RaftchartOptions, startRaftchart } from './systems/raftchart.js';
import { startRestate } from './systems/restate.js';
import type { System } from './systems/system.js';

export type SystemOptions = 'Restate' | PostgresOptions | RaftchartOptions;

function start(options: SystemOptions): Promise<System> {
  if (options === 'Restate') return startRestate();
  return 'updates' in options ? startPostgres(options) : startRaftchart(options);
}

const starting = start(JSON.parse(process.argv[2]!) as SystemOptions);
const stop = (): void => void starting.then((system) => system.kill()).then(() => process.exit());
process.on('disconnect', stop);
const loads = new Loads(await starting);
process.on('message', ([name, ...args]: [keyof Loads | 'stop', ...unknown[]]) => {
  if (name === 'stop') return stop();
  const result = Reflect.apply(loads[name], loads, args) as Promise<unknown>;
  void result.then((value) => process.send!({ value }));
});
process.send!({});
