/** Checks that validation rejects a trace of each safety mutant of the Raft core. */
import { fork } from 'node:child_process';
import type { TraceLine } from '../../actors/serverParts/protocolTrace.js';
import { mutantTopics } from '../../properties/evidence/mutants/allMutants.js';
import type { Mutant } from '../../properties/evidence/mutants/mutant.js';
import type { Case } from '../../properties/search/campaign.js';
import { mutantSources } from '../mutants/mutantVerdict.js';
import { traceOf } from './simulatorTraces.js';
import type { Specification } from './specification.js';
import { describeRejection, type Rejection, validate } from './validate.js';

const coreTopics = [
  'Elections and votes',
  'Replication and commitment',
  'Reads and leases',
  'Membership',
  'Snapshots, restart, compaction',
  'Leadership transfer',
];

/** The mutants of those topics that the specification cannot see, by the reason. */
export const inapplicable: Readonly<Record<string, readonly string[]>> = {
  'harms only liveness': [
    'B10',
    'B11',
    'B12',
    'B14',
    'B15',
    'slow-votes',
    'B22',
    'B26',
    'B32',
    'B47b',
    'B48',
    'members-last-entry',
    'B55',
    'B60',
    'B72',
    'grace-unbounded',
    'tick-lost',
  ],
  'concerns leases, and shows only in a run in which a read is stale': [
    'B13',
    'B38',
    'B39',
    'B40',
    'lease-chunk',
    'lease-given-up',
    'lease-transferring',
    'lease-told-late',
    'lease-commit',
    'lease-restart',
  ],
  'concerns the identity of data folders': ['B23', 'B46b', 'B50'],
  'concerns the bytes of a snapshot': [
    'chunk-order',
    'chunk-older',
    'chunk-end',
    'chunk-unchecked',
  ],
  'misreports a snapshot as stored, which shows as a failure to start': ['B56', 'chunk-unstored'],
  'breaks a rule of raftchart that joint consensus (§6) does not have': ['B42'],
  'shows in no run of a whole server': ['B26b'],
};

export const applicableMutants: readonly Mutant[] = coreTopics
  .flatMap((topic) => mutantTopics[topic]!)
  .filter(({ id }) => !Object.values(inapplicable).flat().includes(id));

const tracesMax = 12;

/**
 * Resolves with the rejection of one of the mutant's traces, if any. Rejects if the same run of the
 * real code does not conform, because the mutant would then not be the cause.
 */
export function rejectionOf(
  specification: Specification,
  mutant: Mutant,
): Promise<Rejection | undefined> {
  const child = fork(new URL('mutantTraces.js', import.meta.url), {
    stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
  });
  child.stdin!.end(JSON.stringify({ id: mutant.id, sources: mutantSources(mutant) }));
  let traceCount = 0;
  return new Promise<Rejection | undefined>((resolve, reject) => {
    child.on('exit', (code) =>
      code === 0 ? resolve(undefined) : reject(new Error(`${mutant.id}: exit code ${code}`)),
    );
    child.on('message', ({ testCase, lines }: { testCase: Case; lines: TraceLine[] }) => {
      const { rejection } = validate(specification, lines);
      if (rejection === undefined) {
        if (++traceCount < tracesMax) child.send('next');
        else resolve(undefined);
        return;
      }
      const original = traceOf(testCase).slice(0, lines.indexOf(rejection.line) + 1);
      const control = validate(specification, original).rejection;
      if (control === undefined) resolve(rejection);
      else reject(new Error(`without mutant ${mutant.id}: ${describeRejection(control)}`));
    });
  }).finally(() => child.kill());
}
