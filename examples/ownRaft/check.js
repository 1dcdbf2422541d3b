/** Tests the minimal Raft: `node examples/ownRaft/check.js [--bug figure8] [--runs 10000]`. */
import { parseArgs } from 'node:util';
import { assertRaftAsync } from 'raftchart/properties';
import { bugs, Raft } from './raft.js';

try {
  const { values } = parseArgs({ options: { bug: { type: 'string' }, runs: { type: 'string' } } });
  if (values.bug !== undefined && !Object.hasOwn(bugs, values.bug)) {
    const lines = Object.entries(bugs).map(([name, effect]) => `  ${name}: a server ${effect}`);
    throw new Error(['name one of these bugs:', ...lines].join('\n'));
  }
  const { runs, scenarios } = await assertRaftAsync({
    make: (host) => new Raft(host, values.bug),
    runs: values.runs && Number(values.runs),
    reportDirectory: 'reports',
  });
  console.log(`${runs} runs and ${scenarios.length} scenarios passed`);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
