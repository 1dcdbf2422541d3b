/** Mutants of deploys: work in flight that reaches the wrong code, is lost, or waits for ever. */

import { deployLaws } from '../searches/cluster/workloads/deploys/deployLaws.js';
import { askLaw } from '../searches/cluster/workloads/messages/asks.js';
import { linkLaws } from '../searches/cluster/workloads/messages/children.js';
import { inClusterSearch } from './clusterSpace.js';
import type { Mutant } from './mutant.js';
import { mutant } from './replicated.js';

const { logic, version, messages, ids, progress, handOver } = deployLaws;

export const deployMutants: readonly Mutant[] = [
  mutant(
    'outcome-skips-failed-parent',
    'The outcome of a child instance is lost while its parent has failed.',
    [linkLaws.outcomes, linkLaws.cancellations],
    ['log/applying/messageDelivery.ts', 'return this.hold(message, heldSinceMs);', 'return true;'],
  ),
  mutant(
    'timer-overtakes-inbox',
    'After a repair, the due timers fire before the messages that have waited longer.',
    [linkLaws.order],
    [
      'log/applying/messageDelivery.ts',
      'this.#fireUntil(address, atMs)',
      'this.#fireUntil(address, context.logTimeMs)',
    ],
  ),
  mutant(
    'late-output-dropped',
    'The output of a child that has crossed its cancellation is dropped.',
    [linkLaws.lateOutputs],
    ['log/applying/messageDelivery.ts', 'message.isAwaited !== true', 'true'],
  ),
  mutant(
    'asks-share-a-return-address',
    'All asks of an instance have one id, so a late reply answers the next ask.',
    [askLaw],
    [
      'step/messages/links.ts',
      '...(question && { isAsk: true })',
      "...(question && { isAsk: true, id: '' })",
    ],
  ),
  mutant(
    'forgotten-parent-keeps-children',
    'The children of a forgotten parent are not told.',
    [linkLaws.cancellations],
    ['log/applying/instanceWriter.ts', 'this.#outgoing.cancelChildren(instance);', ''],
  ),
  ...[
    mutant(
      'awaited-child-has-no-spare',
      'A child instance waits for the memory that its parent holds.',
      ['A Full Cluster Recovers'],
      ['leader/speculation/memoryLoans.ts', 'of awaitedBy)', 'of [])'],
    ),
    mutant(
      'waiting-output-repays-loan',
      'Children end without bound while their outputs wait for memory.',
      ['Data Stays in Its Budget'],
      [
        'leader/speculation/memoryLoans.ts',
        'store.outbox.hasOutcome(address, loan.parent)',
        'false',
      ],
    ),
  ].map((it) => ({
    ...it,
    unitTest: 'services/replicated/leader/speculation/memoryLoans.test.ts',
  })),
  mutant(
    'message-always-creates',
    'A message with `create: false` creates its receiver.',
    [linkLaws.missing],
    ['log/applying/messageDelivery.ts', 'return create === false &&', 'return false &&'],
  ),
  mutant(
    'spawn-found-by-position',
    'After a deploy, a spawned child gets the inline logic at its old position.',
    [logic, progress],
    ['step/adapting/adaptInstance.ts', 'this.#spawnedSrcOf(child)', 'child.src'],
  ),
  mutant(
    'invoke-found-by-position',
    'After a deploy, an invoked child gets the inline logic at its old position.',
    [logic, progress],
    ['step/adapting/matchWork.ts', 'inPlaceOf(old, before, after)', 'after[before.indexOf(old)]'],
  ),
  {
    ...mutant(
      'worker-finds-by-position',
      'A worker runs the inline logic that its own chart has at the position.',
      [logic],
      [
        'model/state/codeIdentity.ts',
        'for (const [name, sources] of alike)',
        'for (const [name, sources] of [])',
      ],
    ),
    searchSpace: 'cluster/desks',
  },
  mutant(
    'worker-ignores-version',
    'A worker runs the activities of other versions.',
    [version],
    ['model/state/codeIdentity.ts', 'key && `${version} ${key}`', 'key'],
  ),
  mutant(
    'message-ignores-charts',
    'A message that only newer charts handle returns, instead of waiting for the deploy.',
    [],
    ['log/applying/messageDelivery.ts', 'message.handlers === this.handlersFor(message)', 'true'],
    'log/applying/entries',
  ),
  mutant(
    'waiting-message-confirmed',
    'A group confirms a message that has to wait for a deploy, and never applies it.',
    [messages],
    [
      'log/applying/messageDelivery.ts',
      'if (count === 0)',
      'if (count === 0 && (mustWait || admitted !== undefined))',
    ],
  ),
  mutant(
    'message-ignores-version',
    'A group applies a message of a newer version.',
    [version],
    ['log/applying/messageDelivery.ts', '(message.release ?? 1) > machinesVersion', 'false'],
    'log/applying/entries',
  ),
  mutant(
    'message-waits-after-rollback',
    'A message waits for charts that were rolled back.',
    [progress],
    ['log/applying/messageDelivery.ts', 'if (isDeploying)', 'if (senderCharts !== undefined)'],
  ),
  mutant(
    'unknown-event-uses-id',
    'An event that the chart does not know uses up its id.',
    [ids],
    ['log/applying/clientEvents.ts', 'this.#knows(command.machine, type)', 'false'],
  ),
  mutant(
    'newer-event-accepted',
    'A group applies the event of a client with a newer version.',
    [version],
    ['log/applying/clientEvents.ts', 'releaseMin > machinesVersion', 'false'],
  ),
  mutant(
    'event-not-converted',
    "An older client's event is not converted.",
    [version],
    ['log/applying/clientEvents.ts', '{ event, from, call,', '{ event, call,'],
  ),
  mutant(
    'start-input-not-converted',
    "An older client's input is not converted.",
    [version],
    ['step/adapting/convertPayloads.ts', '(changed) => changed.input', '() => undefined'],
  ),
  mutant(
    'message-not-converted',
    "An older group's message is not converted.",
    [version],
    ['log/applying/messageDelivery.ts', 'from: message.release', 'from: undefined'],
  ),
  mutant(
    'bounce-not-converted',
    'The event of a returned message is not converted.',
    [version],
    ['step/adapting/convertPayloads.ts', "type !== '@undelivered'", 'true'],
    'step/adapting/convertPayloads',
  ),
  mutant(
    'timer-not-converted',
    'A migration leaves a delayed event as it is.',
    [version],
    ['step/adapting/adaptInstance.ts', 'this.#convertTimer(timer)', 'timer'],
  ),
  mutant(
    'activity-input-not-converted',
    'A migration leaves the input of an activity as it is.',
    [version],
    ['step/adapting/convertPayloads.ts', 'isChanged && { input })', 'undefined)'],
  ),
  mutant(
    'outcome-not-converted',
    'The outcome of an attempt that outlives a migration is not converted.',
    [version],
    ['step/adapting/convertPayloads.ts', "kind === 'done' || kind === 'error'", 'false'],
  ),
  mutant(
    'payload-converted-twice',
    'In a chain of versions, each conversion is told the first version.',
    [version],
    ['step/adapting/convertPayloads.ts', 'oldVersion = version;', ''],
  ),
  mutant(
    'interrupted-leader-stays',
    'A leader keeps running steps after one was interrupted.',
    [handOver],
    ['step/interruptions.ts', '++this.count === 1', '++this.count === 0'],
    'step/interruptions',
  ),
  mutant(
    'interrupted-leaders-alternate',
    'Servers with interruptions hand over to each other.',
    [handOver],
    ['step/interruptions.ts', ').willing', ').able'],
  ),
].map(inClusterSearch);
