/** Mutants of the defaults: early, late or repeated calls that are lost or take effect twice. */

import { defaultsLaws } from '../searches/cluster/workloads/calls/shopCallers.js';
import { restoreLaws } from '../searches/embeddedServers/restoreSearch.js';
import type { Mutant } from './mutant.js';
import { mutant } from './replicated.js';
import { replaceIn } from './sourceReplacement.js';

const { effects, workflows, rejections, states, ids } = defaultsLaws;
const retentionLaw = 'Ids Last for Their Retention';

const shopMutants: readonly Mutant[] = [
  mutant(
    'no-key-record',
    'A removed instance leaves no record of its key.',
    [workflows, rejections, states],
    ['log/applying/timers.ts', 'this.markKeyUsed(instance.address);', ''],
  ),
  mutant(
    'event-creates-workflow',
    'An event creates a workflow that reads no input.',
    [],
    ['step/machineCode.ts', 'if (step.isImplicit) this.assertCreatable(step.address);', ''],
    'safeCalls',
  ),
  mutant(
    'read-invents-state',
    '`read` returns the initial state of a workflow that does not exist.',
    [states],
    ['queries.ts', 'query.request.isRead === true', 'false'],
  ),
  mutant(
    'digest-ignored',
    'Another event under a used id is reported as handled.',
    [effects, states],
    ['model/state/ids/eventDigest.ts', 'first.hash !== second.hash', 'false'],
  ),
  mutant(
    'unhandled-event-succeeds',
    'A call succeeds although no transition takes its event.',
    [effects, states],
    ['client/eventOptions.ts', 'rejectUnhandled !== false &&', 'false &&'],
  ),
  mutant(
    'unhandled-event-uses-up-id',
    'An id remembers that no transition has taken its event.',
    [ids],
    ['model/rejection.ts', "'unhandled',", ''],
  ),
  mutant(
    'ids-last-six-days',
    'Ids expire before a week is over.',
    [effects, rejections, states],
    ['model/state/ids/idExpiry.ts', 'idKeptMsDefault = 7', 'idKeptMsDefault = 6'],
  ),
];

const retentionMutants: readonly Mutant[] = [
  mutant(
    'ids-expire-early',
    'All ids expire after the retention of the brief ones.',
    [retentionLaw],
    ['model/state/ids/receipts.ts', 'number < shardCount ? keptMs :', ''],
  ),
  mutant(
    'early-removal-frees-key',
    'An instance that is removed for lack of memory leaves no record of its key.',
    [retentionLaw],
    [
      'log/applying/timers.ts',
      'if (store.isOverBudget) return; if (!store.isServed(address)',
      "if (store.get(address)) this.parts.writer.forget(store.get(address), 'expired');" +
        ' if (!store.isServed(address)',
    ],
  ),
];

const restoreMutants: readonly Mutant[] = [
  {
    id: 'restore-reuses-sessions',
    bug: "A client that survives a restore uses the sequence numbers of a new client's session.",
    breaks: [restoreLaws.clients],
    text: replaceIn('machines/client/rules/sessions.ts', 'firstSequenceAt(event.atMs)', '1'),
  },
  mutant(
    'restore-changes-activity-ids',
    'The id of an activity depends on the time of its step, so repeated work gets a new id.',
    [restoreLaws.ids],
    ['model/state/invocationKey.ts', 'digestOf(name, ', 'digestOf(name + Date.now(), '],
  ),
  mutant(
    'restore-lowers-tokens',
    'The fencing tokens of activities do not follow the log time.',
    [restoreLaws.tokens],
    ['log/applying/entries.ts', 'floorAt(logTimeMs) - index', '0'],
  ),
];

export const defaultsMutants: readonly Mutant[] = [
  ...shopMutants.map((it) => ({ ...it, searchSpace: 'cluster/defaults' })),
  ...retentionMutants.map((it) => ({ ...it, searchSpace: 'cluster/ids' })),
  ...restoreMutants.map((it) => ({ ...it, searchSpace: 'sessions/restores' })),
];
