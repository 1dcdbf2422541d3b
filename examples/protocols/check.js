/** Searches a protocol: `node examples/protocols/check.js paxos [--bug] [--runs 10000]`. */
import { parseArgs } from 'node:util';
import { assertProtocol } from 'raftchart/properties';
import { leaseLock } from './leaseLock.js';
import { paxos } from './paxos.js';
import { twoPhaseCommit } from './twoPhaseCommit.js';

const protocols = { twoPhaseCommit, leaseLock, paxos };
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { bug: { type: 'boolean' }, runs: { type: 'string', default: '10000' } },
});

try {
  const protocol = protocols[positionals[0]];
  if (!protocol) throw new Error(`name a protocol: ${Object.keys(protocols).join(', ')}`);
  const { runs, events } = assertProtocol({
    ...protocol({ hasBug: values.bug }),
    runs: Number(values.runs),
    reportDirectory: 'reports',
  });
  console.log(`${runs} runs with ${events} steps passed`);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
