/** Defines `raftchart worker`. */

import { type Command, Option } from 'commander';
import type { Actions } from '../actions.js';
import { addClientProtection, assertClientTls } from '../cluster/config/securityOptions.js';
import { countValue, drainMsValue, listenAddressValue } from '../optionValues.js';
import type { WorkerFlags } from './worker.js';

export function addWorker(raftchart: Command, actions: Actions): void {
  const worker = raftchart
    .command('worker')
    .argument('<module>', 'the module of the servers, such as ./machines.ts')
    .description('run the activities of a module for a cluster, instead of its leaders')
    .option(
      '--servers <list>',
      'some addresses from --servers of serve, or that of dev',
      '127.0.0.1:7300',
    )
    .option('--cluster <name>', 'name of the cluster; default: main with TLS, and otherwise any')
    .option(
      '--concurrency <number>',
      'the most attempts at a time for each group; default: 64',
      countValue,
    )
    .option(
      '--lease-ms <ms>',
      'other workers take over if this one is silent for this long; default: 15000',
      countValue,
    )
    .option(
      '--drain-ms <ms>',
      'when stopping, wait up to this long for activities',
      drainMsValue,
      5_000,
    )
    .option(
      '--http <address>',
      'address for /metrics, /live and /ready; default: none',
      listenAddressValue,
    )
    .addOption(
      new Option('--password <password>', 'password of the servers').env('RAFTCHART_PASSWORD'),
    );
  addClientProtection(worker).action((module: string, options: WorkerFlags, command: Command) => {
    assertClientTls(options, command);
    return actions.runWorker(module, options);
  });
}
