/** Mutants of replicated actors: at least one bug for each of their guarantees. */

import { actorLawNames } from '../../../testSupport/actorProbes/peers/actorLaws.js';
import { hazardLawName } from '../../../testSupport/actorProbes/peers/hazards.js';
import { repairLawName } from '../../../testSupport/actorProbes/peers/repairs.js';
import { doubtLaw } from '../searches/cluster/workloads/activities/doubt.js';
import { progressLaws } from '../searches/cluster/workloads/activities/progress.js';
import { rateLaw } from '../searches/cluster/workloads/activities/rates.js';
import { inClusterSearch } from './clusterSpace.js';
import type { Mutant } from './mutant.js';
import { layerSpace, type SearchSpace } from './searchSpace.js';
import { replaceIn } from './sourceReplacement.js';

const actorSpace: SearchSpace = { ...layerSpace('actors'), msMin: 30_000 };

const { events, messages, timers, activities, progress } = actorLawNames;
const transferFile = 'log/sharding/shardTransfer.ts';

/** Builds a mutant from one text replacement. The paths are relative to `services/replicated`. */
export function mutant(
  id: string,
  bug: string,
  breaks: readonly string[],
  [file, find, replace]: readonly [file: string, find: string, replace: string],
  test?: string,
): Mutant {
  const text = replaceIn(`services/replicated/${file}`, find, replace);
  return {
    id,
    bug,
    breaks,
    text,
    searchSpace: actorSpace,
    unitTest: test && `services/replicated/${test}.test.ts`,
  };
}

/** The bugs that need several groups, or steps that time out. */
const peerMutants: readonly Mutant[] = [
  mutant(
    'step-times-out-early',
    'A step gets a tenth of its time limit.',
    [hazardLawName],
    [
      'log/results/speculation.ts',
      'beginStep(this.#limitFactor * limitMs)',
      'beginStep(limitMs / 10)',
    ],
  ),
  mutant(
    'watcher-misses-move',
    'A watcher that resumes after a move is not told that it has missed changes.',
    ['Watchers Stay Current'],
    [
      'instanceParts/shardHandler.ts',
      'watchers.recent.addArrival({ ...arrival, version: store.revision });',
      '',
    ],
  ),
  mutant(
    'outcome-never-proposed',
    'The outcome of an activity does not enter the log.',
    [progress],
    ['leader/activities/activityRun.ts', 'return this.#outcome;', 'return undefined;'],
  ),
  mutant(
    'watermarks-left-behind',
    'A move leaves behind the numbers of the messages that a shard has applied.',
    [messages],
    [transferFile, 'store.outbox.watermarks(isIncluded)', '[]'],
  ),
  mutant(
    'outbox-left-behind',
    'A move leaves behind the waiting messages of a shard.',
    [messages],
    [transferFile, '(from) => from === shard', '() => false'],
  ),
  mutant(
    'histories-left-behind',
    'A move leaves behind the histories of a shard.',
    [repairLawName],
    [transferFile, '[...store.histories.ofShard(shard)]', '[]'],
  ),
  mutant(
    'ids-left-behind',
    'A move leaves behind the ids of the events that a shard has applied.',
    [events],
    [transferFile, 'store.receipts.linesOfShard(shard)', '[]'],
  ),
  mutant(
    'chunk-skips-record',
    'The next chunk of a move begins one record too late.',
    [events, messages, activities, progress],
    [transferFile, 'encode([section, offset])', 'encode([section, offset + 1])'],
  ),
  mutant(
    'activity-id-changes',
    'Each claim gives an activity a new id.',
    [activities],
    ['log/applying/activityClaims.ts', 'claim, uid, attempt', 'claim, uid: uid + index, attempt'],
  ),
  mutant(
    'token-falls',
    'The fencing tokens of an instance start lower after a move.',
    [activities],
    [transferFile, 'source.token - index', '0'],
  ),
  mutant(
    'claim-moves',
    'An activity keeps the claim of its old group when it moves.',
    [progress],
    [transferFile, 'withoutClaim(activity, instance)', 'activity'],
  ),
  mutant(
    'upgrade-restarts-timer',
    'An upgrade counts a changed delay from the upgrade, not from the entry into the state.',
    [timers],
    ['step/adapting/adaptTimers.ts', 'Math.min(nowMs, timer.dueMs - delayMs)', 'nowMs'],
  ),
  mutant(
    'arrivals-not-upgraded',
    'Instances that move to a group with a newer version are not adapted to it.',
    [timers, progress],
    [transferFile, 'olderVersions.length === 0 ?', 'true ?'],
  ),
];

/** The bugs that are left to the search `cluster`, or to the test that they name. */
const clusterMutants: readonly Mutant[] = [
  mutant(
    'former-leader-expires-ids',
    'A deposed leader goes on proposing that ids expire.',
    ['Former Leaders Stop'],
    ['leader/leaderTasks.ts', 'this.#idExpiry.stop();', ''],
  ),
  mutant(
    'uncommitted-seal-applied',
    'A follower applies an entry whose seal is not committed.',
    ['Only Committed Results Apply'],
    [
      'log/results/resultGate.ts',
      'if (seal.loggedAt > this.#host.log.commitIndex())',
      'if (seal.loggedAt > this.#host.log.commitIndex()' +
        " && this.#host.log.role() !== 'following')",
    ],
  ),
  mutant(
    'follower-counts-differently',
    'A follower gives the messages of its outbox other numbers than its leader.',
    ['Replicas Hold the Same Instances'],
    [
      'instanceParts/entryHandler.ts',
      'this.#state.lastIndex); this.reconcile();',
      'this.#state.lastIndex); if (this.#state.log?.role() === "following")' +
        ' this.#state.context.store.outbox.lastNumber++; this.reconcile();',
    ],
  ),
  mutant(
    'snapshot-lacks-ids',
    'A snapshot lacks the ids of events.',
    ['Snapshots Hold All Instances'],
    ['model/state/instanceStore.ts', 'this.receipts.freeze()', '[]'],
  ),
  mutant(
    'pause-left-behind',
    'A move resumes a paused instance, and drops its inbox.',
    ['Moves Carry All Data'],
    [
      'log/sharding/shardTransfer.ts',
      'activities, failure, lastNumber };',
      'activities, failure, lastNumber, pause: undefined };',
    ],
  ),
  mutant(
    'forget-keeps-timers',
    'The timers of a forgotten instance stay in the queue.',
    ['Bookkeeping Matches the Instances'],
    [
      'model/state/instanceStore.ts',
      'this.#revision++;\n    this.#timerQueue',
      'this.#revision++;\n    if (!instance.timers[0]?.event) this.#timerQueue',
    ],
  ),
  mutant(
    'page-skips-instances',
    'A page of a list continues behind instances of another group that it has cut off.',
    ['Queries Match the Model'],
    ['client/listInstances.ts', 'listedStates.length > limit', 'false'],
  ),
  mutant(
    'duplicate-gets-new-index',
    'A repeated id gets the index of the repetition.',
    ['Repeated Ids Get the First Outcome'],
    ['log/applying/clientEvents.ts', 'duplicate: true };', 'index, duplicate: true };'],
  ),
  mutant(
    'id-forgets-reply',
    'A repeated id gets no reply.',
    ['Replies Reach Their Callers'],
    ['model/state/ids/receiptRecord.ts', ' && sizeOf(it) === 1', ''],
  ),
  mutant(
    'reply-of-another-call',
    'The oldest open call gets the reply of any later step.',
    ['Waiting Calls Get Their Own Replies'],
    ['log/applying/openCalls.ts', 'call[kind].includes(number)', 'true'],
  ),
  mutant(
    'reply-not-logged',
    'The log lacks the reply of a step that changes its instance.',
    ['Replies Reach Their Callers'],
    ['log/results/loggedStep.ts', 'if (replyJson !== undefined)', 'if (false)'],
  ),
  mutant(
    'call-ignores-create',
    'A call with `create: false` creates its instance.',
    ['Only Allowed Calls Create Instances'],
    ['log/applying/clientEvents.ts', 'forbidsCreation(start) &&', 'false &&'],
  ),
  mutant(
    'machine-ignores-create',
    'An event creates an instance of a machine with `create: false`.',
    ['Only Allowed Calls Create Instances'],
    [
      'step/machineCode.ts',
      'if (cause !== undefined)',
      "if (cause !== undefined && cause !== 'option')",
    ],
  ),
  mutant(
    'erasure-ends-early',
    'An erasure succeeds once every server has begun it.',
    ['Erased Data Is Gone'],
    ['admin/awaitPurge.ts', 'purge?.purgedIndex', 'purge?.requestedIndex'],
  ),
  mutant(
    'patches-not-chained',
    'Only the first change of a watch response is a patch.',
    ['Patches Rebuild the State'],
    ['reads/changes/changeRing.ts', 'heldHash = delta?.hash;', 'heldHash = undefined;'],
  ),
  mutant(
    'start-always-creates',
    '`start` replaces an instance that exists.',
    ['Calls Match the Model'],
    [
      'log/applying/clientEvents.ts',
      'receipt === undefined && store.get(address) === undefined;',
      'receipt === undefined;',
    ],
  ),
  mutant(
    'unknown-event-not-done',
    'An event with an unknown outcome is reported as not done.',
    ['Outcomes of Events Are Reliable'],
    [
      'client/sendRequest.ts',
      'throw withReason(error);',
      "if (error?.outcome === 'unknown') error.outcome = 'notDone'; throw withReason(error);",
    ],
  ),
  mutant(
    'rejection-read-from-text',
    'A client classifies a rejection by its text.',
    ['Errors Keep Their Meaning'],
    ['client/sendRequest.ts', 'why: true', ''],
  ),
  mutant(
    'sent-events-reversed',
    'An actor sends the events of one batch in reverse.',
    ['Actors Send and See in Order'],
    ['client/sendQueue.ts', 'last.items.push(item);', 'last.items.unshift(item);'],
  ),
  mutant(
    'listener-event-dropped',
    'An actor drops an event that a listener sends during an update.',
    ['Listeners May Call Back'],
    [
      'client/proxyLogic.ts',
      'this.#port.follow(self, onUpdate, input)',
      'this.#port.follow(self, (update) => { const { send } = this.#port; ' +
        'this.#port.send = () => {}; onUpdate(update); this.#port.send = send; }, input)',
    ],
  ),
  mutant(
    'observable-values-dropped',
    'The values of an observable do not reach its instance.',
    ['Steps Match Plain XState'],
    [
      'leader/activities/runLogic.ts',
      'if (value !== undefined) context',
      'if (value === undefined) context',
    ],
  ),
  mutant(
    'zero-delay-is-late',
    'A timer without a delay is due a millisecond late.',
    ['Timers Fire in Order'],
    ['model/stepResult.ts', 'Math.max(0, Math.ceil(delay))', 'Math.max(1, Math.ceil(delay))'],
  ),
  mutant(
    'buffer-loses-class',
    'A Buffer in an event arrives as a Uint8Array.',
    ['Values Keep Their Meaning'],
    ['log/applying/entries.ts', 'withBuffers(stored)', 'stored'],
  ),
  mutant(
    'lazy-item-lost',
    'A step that touches a long list loses its last item.',
    ['Edits Apply Wholly or Not at All'],
    ['model/packing/lazyState.ts', 'index < count; index++', 'index < count - 1; index++'],
  ),
  mutant(
    'step-time-is-rounded',
    '`Date.now()` in a step rounds the time of its entry down to a second.',
    ['Steps See Log Time'],
    ['sandbox/stepGlobals.ts', 'now: nowMs,', 'now: () => nowMs() - (nowMs() % 1000),'],
  ),
  mutant(
    'timer-limit-exceeded',
    'An instance may have one timer too many.',
    ['Limits Refuse Without Effect'],
    [
      'step/evaluation/instanceDraft.ts',
      "assertCount('timers', timers.length,",
      "assertCount('timers', timers.length - 1,",
    ],
    'step/evaluation/actorSystem',
  ),
  mutant(
    'retry-applies-rejected-event',
    '`retry` delivers an event whose sender was told that it had timed out.',
    ['Rejected Events Stay Rejected'],
    ['log/applying/instanceSteps.ts', '{ event, to: noActor }', '{ event }'],
  ),
  mutant(
    'clients-use-reserve',
    'Clients may use the memory that is reserved for work in progress.',
    ['Full Memory Stops Growth'],
    ['leader/speculation/memoryGuard.ts', '(isFromClient ? 0 : 1)', '1'],
    'leader/speculation/memoryLoans',
  ),
  mutant(
    'full-refuses-outcome',
    'Full memory refuses the outcome of an activity.',
    ['Full Memory Keeps Outcomes'],
    ['leader/speculation/memoryGuard.ts', 'base.activities.length < activities.length', 'false'],
  ),
  mutant(
    'full-fills-inbox',
    'Another group fills the inbox of a paused instance although the memory is full.',
    ['Full Memory Bounds Inboxes'],
    ['leader/speculation/evaluator.ts', 'event === inboxEvent', 'false'],
    'leader/speculation/sealer',
  ),
  mutant(
    'no-finishers',
    'No instance may go on beyond the reserve.',
    ['A Full Cluster Recovers'],
    ['leader/speculation/memoryLoans.ts', 'limits.finishersMax < 1', 'true'],
  ),
  mutant(
    'full-starts-activities',
    'Activities start although the reserve of memory is used up.',
    ['Data Stays in Its Budget'],
    ['leader/activities/memoryThrottle.ts', 'waiting.size > 0 && this.isActive', 'false'],
  ),
  mutant(
    'histories-keep-memory',
    'Histories do not give way to instances.',
    ['Data Stays in Its Budget'],
    ['model/state/memoryBudget.ts', 'Math.max(0, freeBytes)', 'limit.bytes'],
  ),
  mutant(
    'unhandled-message-dropped',
    'A message that no transition takes does not return.',
    ['Rejected Messages Return', 'Paused Instances Keep Their Messages'],
    ['log/applying/messageDelivery.ts', 'if (handled) return undefined;', 'return undefined;'],
  ),
  mutant(
    'dry-run-repairs',
    'A dry run of a bulk repair performs it.',
    ['Repairs Match the Model'],
    ['admin/createActorAdmin.ts', 'const outcomes = dryRun', 'const outcomes = false'],
  ),
  mutant(
    'history-keeps-payloads',
    'A history keeps payloads despite its option.',
    ['Histories Record Each Step'],
    [
      'log/applying/historyRecorder.ts',
      'eventJson(step.event, payloads)',
      'eventJson(step.event, true)',
    ],
  ),
  mutant(
    'inbox-reversed',
    'A paused instance keeps its messages in reverse.',
    ['Paused Instances Keep Their Messages'],
    [
      'log/applying/inbox.ts',
      'of outbox.inboxes.of(instance.address))',
      'of outbox.inboxes.of(instance.address).toReversed())',
    ],
  ),
  mutant(
    'failure-drops-activities',
    'An instance that fails loses its other activities.',
    ['Failed Instances Wait for Repair'],
    ['step/failure.ts', '[...activities, ...activitiesToRerun]', 'activitiesToRerun'],
  ),
  mutant(
    'final-instance-removed-early',
    'A final instance is removed before `finalKeptMs` is over.',
    ['Final Instances Expire'],
    [
      'step/evaluation/instanceDraft.ts',
      'finalKeptMs(base.address)',
      'finalKeptMs(base.address) - 300',
    ],
  ),
  mutant(
    'later-error-ends-doubt',
    'An error after an attempt that was in doubt goes to `onError`.',
    [doubtLaw],
    ['leader/activities/doubt.ts', "lastError?.outcome === 'unknown'", 'false'],
    'leader/activities/doubt',
  ),
  mutant(
    'promise-in-doubt',
    'A promise that fails after a restart is repeated, as an `activity` is.',
    ['Steps Match Plain XState'],
    [
      'leader/activities/activityRun.ts',
      'if (this.#isPlainLogic) return limit',
      'if (false) return limit',
    ],
    'leader/activities/doubt',
  ),
  mutant(
    'cancelled-child-runs-on',
    'A cancelled child runs on although its chart does not name `@cancelled`.',
    ['Stopped Children Are Told'],
    ['log/applying/messageDelivery.ts', 'stops === true &&', 'false &&'],
    'step/messages/stoppedChildren.all',
  ),
  mutant(
    'retry-without-delay',
    'An error with `retryAfterMs` does not delay the next attempt.',
    ['Attempts Follow Their Options'],
    ['step/activity.ts', 'Math.ceil(Math.min(retryAfterMs, timerMsMax))', '0'],
  ),
  mutant(
    'rate-ignores-workers',
    'An attempt that a worker begins does not count towards its rate limit.',
    [rateLaw],
    ['log/applying/activityClaims.ts', 'isCurrent && claim.rate', 'false'],
  ),
  mutant(
    'retry-beyond-attempts',
    'An activity gets one attempt too many.',
    ['Repeated Activities Need a Cause'],
    ['step/activity.ts', 'failures >= retry.attempts', 'failures > retry.attempts'],
  ),
  mutant(
    'offer-counts-as-loss',
    'An offer to a dead worker counts as an interruption.',
    ['Only Begun Attempts Count'],
    ['leader/activities/workerDispatcher.ts', '!claim.isOffer && !this', '!this'],
    'leader/activities/workerDispatcher',
  ),
  mutant(
    'offer-waits-for-lease',
    'A dead worker keeps its offers for its whole lease.',
    ['Only Begun Attempts Count'],
    ['leader/activities/workerLeases.ts', 'lease.isSilent = true;', ''],
    'leader/activities/workerDispatcher',
  ),
  mutant(
    'probation-never-ends',
    'After two kills, a worker runs one attempt at a time.',
    ['Healthy Workers Run Side by Side'],
    ['leader/activities/workerProbation.ts', 'probation.isOver = true;', ''],
    'leader/activities/workerDispatcher',
  ),
  mutant(
    'last-attempts-share-worker',
    'A poisonous activity uses up the last attempt of another.',
    ['Only a Poisonous Activity Fails'],
    [
      'leader/activities/workerDispatcher.ts',
      'return !this.#isLastAttempt(pending, losses);',
      'return true;',
    ],
    'leader/activities/workerDispatcher',
  ),
  mutant(
    'no-slot-reserved',
    'An activity that hangs takes all slots of a worker.',
    ['Activities Share Slots'],
    ['leader/activities/workerSlots.ts', 'this.#load + reserve <', 'this.#load <'],
    'leader/activities/workerSlots',
  ),
  mutant(
    'takeover-reads-as-cancel',
    'A signal reports a cancellation although the activity goes on.',
    ['Aborts Give Their Reason'],
    ['model/abortReason.ts', 'other.uid === uid', 'false'],
    'leader/activities/workerFeed',
  ),
  mutant(
    'drain-precedes-handover',
    'A leader that stops hands over only once its attempts have ended.',
    ['Restarts Hold Up No Work'],
    [
      'instanceParts/leadership.ts',
      'drain(this.#mayPassAttempts ? worker : undefined)',
      'drain(undefined)',
    ],
  ),
  mutant(
    'transfer-aborts-attempts',
    'A planned transfer aborts the running attempts.',
    ['Restarts Hold Up No Work'],
    ['server/groupDrain.ts', 'this.#instances.passAttempts(this.#worker)', 'true'],
  ),
  mutant(
    'handover-counts-as-loss',
    'A transfer of leadership counts as an interruption of an activity.',
    ['Only Lost Attempts Count'],
    [
      'log/applying/activityClaims.ts',
      'activity.claim !== undefined && !isHandedOver',
      'activity.claim !== undefined',
    ],
    'leader/activities/interruptions',
  ),
  mutant(
    'read-invents-values',
    'A read shows the result of its own run of `migrate`.',
    ['Reads Show What Is Stored'],
    ['step/adapting/previewMigration.ts', 'let runCount = 2;', 'let runCount = 1;'],
  ),
  mutant(
    'unhandled-timer-fits',
    'A chart fits although it drops the event of a pending timer.',
    ['Unfit Charts Change Nothing'],
    ['step/adapting/adaptTimers.ts', 'assertEventsHandled(instance, change);', ''],
  ),
  mutant(
    'fired-timer-fires-again',
    'A deploy sets an `after` again that has fired.',
    ['Deploys Adapt as Documented'],
    ['step/adapting/adaptTimers.ts', '!fired.includes(it)', 'true'],
  ),
  mutant(
    'invocation-keeps-old-id',
    'A deploy does not give an invocation its new id.',
    ['Deploys Adapt as Documented'],
    [
      'step/adapting/adaptInvocations.ts',
      'instance.actors.set(child.number, { ...child, id, src, ...linkFields });',
      'instance.actors.set(child.number, { ...child, src, ...linkFields });',
    ],
  ),
  mutant(
    'web-requests-overtake',
    'A page sends a request while an earlier one for its instance is in flight.',
    ['Pages Send and See in Order'],
    ['web/client/webSender.ts', 'await this.#sendEvents(', 'void this.#sendEvents('],
  ),
  mutant(
    'web-view-defaults-to-all',
    'Without a `view`, a page gets the whole context.',
    ['Pages Get Only What Rules Allow'],
    ['web/server/access.ts', '= view ?? {};', '= view ?? snapshot;'],
  ),
  mutant(
    'lock-token-repeats',
    'A lock gives the same token again.',
    ['Fenced Grants (lock)', 'Fenced Grants (pool)', 'One Holder at a Time'],
    ['recipes/semaphore.ts', 'newHolders.at(-1)?.token ?? context.lastToken', 'context.lastToken'],
  ),
  mutant(
    'lease-without-margin',
    'A holder that is cut off ignores its margin.',
    ['A Holder Stops Before the Next Starts'],
    ['recipes/lease.ts', 'validForMs: leaseMs - marginMs', 'validForMs: leaseMs'],
  ),
  mutant(
    'requeued-item-goes-last',
    'An item whose consumer is lost goes to the end of its queue.',
    ['Lost Items Return First'],
    ['recipes/queue.ts', '.toSorted((a, b) => a.number - b.number)', ''],
  ),
  mutant(
    'failed-tick-not-repeated',
    'A job with `atLeastOnce` drops a tick whose work throws.',
    ['Missed Ticks Follow Their Options'],
    ['recipes/runCron.ts', 'if (run.mayRepeat && isUnfinished) lease', 'if (false) lease'],
  ),
  mutant(
    'dead-runner-loses-tick',
    'By default, a job drops the tick of a runner that has died.',
    ['Ticks Outlive Their Runners'],
    ['recipes/runCron.ts', "delivery !== 'atMostOnce'", "delivery === 'atLeastOnce'"],
  ),
  mutant(
    'map-ignores-version',
    'A map applies a write that names an old version.',
    ['No Update Is Lost'],
    ['recipes/map.ts', 'version === currentVersion', 'version <= currentVersion'],
  ),
  mutant(
    'erasure-hits-neighbours',
    'An erasure removes the replies of all instances in its shard.',
    ['Erasure Loses Nothing'],
    [
      'model/state/ids/receiptRecord.ts',
      'bytes[detailsStart + n] !== prefix[n]',
      'n < 6 && bytes[detailsStart + n] !== prefix[n]',
    ],
  ),
  mutant(
    'event-drops-checkpoint',
    'The event of an activity is stored without its checkpoint.',
    [progressLaws.exact],
    [
      'log/applying/activityCommands.ts',
      'saved ? withCheckpoint',
      'saved && !event ? withCheckpoint',
    ],
  ),
  mutant(
    'checkpoint-stays-old',
    'A checkpoint is not converted if its attempt has outlived a deploy.',
    [progressLaws.exact],
    ['log/applying/activityCommands.ts', 'release === undefined', 'release !== 0'],
    'step/progress',
  ),
  mutant(
    'key-forgets-workers',
    'A new leader does not count the attempts of workers towards their keys.',
    [progressLaws.limit],
    [
      'leader/activities/lane.ts',
      'this.place(task, place);',
      "if (place !== 'slot') this.place(task, place);",
    ],
    'leader/activities/concurrencyKeys',
  ),
  mutant(
    'worker-ignores-leader',
    "The leader's attempts lose their slots when a worker takes over.",
    [progressLaws.limit],
    [
      'leader/activities/activityRunner.ts',
      "this.#transition(task, 'turnOnWorker');",
      "this.#transition(task, 'turnOnWorker');" +
        " task.lane.active.forEach((t) => t.run && task.lane.place(t, 'none'));",
    ],
  ),
  mutant(
    'key-keeps-its-turn',
    'A key keeps its turn until it has no more work.',
    [progressLaws.turns],
    ['leader/activities/fairQueue.ts', 'endsTurn || queue.isEmpty', 'queue.isEmpty'],
  ),
  mutant(
    'interrupted-goes-last',
    'An interrupted activity queues behind younger ones.',
    [progressLaws.order],
    ['leader/activities/fairQueue.ts', 'other.rank === rank ?', 'true ?'],
    'leader/activities/concurrencyKeys',
  ),
];

/** The bugs that need no cluster. */
const componentMutants: readonly Mutant[] = [
  mutant(
    'lazy-gap-copied',
    'A step that removes an item of a long list stores that item again.',
    ['Lazy Equals Eager'],
    ['model/packing/lazyState.ts', 'next.range.from !== to + 1', 'next.range.from < to'],
    'step/evaluation/lazySteps.all',
  ),
  mutant(
    'lazy-end-outdated',
    'A step takes the end of a list from the base, although a patch has changed the list.',
    ['Lazy Equals Eager'],
    [
      'model/state/patchedText.ts',
      'length !== undefined && this.#unchangedAt(from, length) === start',
      'length !== undefined',
    ],
    'model/state/patchedText',
  ),
  mutant(
    'index-lists-out-of-order',
    'An index does not merge the instances of several states in order.',
    ['Lists Match a Full Scan'],
    [
      'model/state/fieldIndex.ts',
      'precedes(range.head, first.head',
      '!precedes(range.head, first.head',
    ],
    'model/state/instanceIndex',
  ),
  mutant(
    'start-loses-input',
    'A follower applies the patch of a start to an empty text, and not to the input.',
    ['Patched Text Reads the Same'],
    ['log/results/loggedStep.ts', 'details.usesInput === true', 'false'],
    'log/results/loggedStep',
  ),
  mutant(
    'patch-splits-pair',
    'A patched text may be cut within a surrogate pair, which its UTF-8 cannot hold.',
    ['Patched Text Reads the Same'],
    ['model/state/patchedText.ts', '!parts.every((part) => this.#keepsPairs(part))', 'false'],
    'model/state/patchedText',
  ),
  mutant(
    'unsafe-chart-accepted',
    '`replicate` accepts side effects without the option `effects`.',
    ['Unsafe Charts Are Refused'],
    [
      'replicate.ts',
      'validateMachine(name, machine, effects)',
      "validateMachine(name, machine, 'leader')",
    ],
    'step/validation/validateMachine',
  ),
  mutant(
    'damaged-snapshot-accepted',
    'A server restores instances that do not match the digest of their snapshot.',
    ['Invalid Input Changes Nothing'],
    ['log/instancesSnapshot.ts', 'actualDigest !== digest', 'false'],
    'log/instancesSnapshot',
  ),
];

export const replicatedMutants: readonly Mutant[] = [
  ...peerMutants,
  ...clusterMutants.map((it) => (it.breaks.length > 0 ? inClusterSearch(it) : it)),
  ...componentMutants.map((it) => ({ ...it, searchSpace: 'components' })),
  {
    ...mutant(
      'sorted-page-skips-group',
      'A descending list continues from the group that has got furthest, and skips instances.',
      ['Sorted Pages Equal a Sorted Scan'],
      ['client/listInstances.ts', '.sort(compare)', '.sort()'],
    ),
    searchSpace: 'cluster/sortedLists',
  },
  {
    ...mutant(
      'deadline-only-advances',
      'The timer of a deadline stays if a step postpones the deadline.',
      ['Deadlines Fire Once at Their Latest Value'],
      ['step/evaluation/deadlineTimers.ts', 'latestMs === dueMs', 'Number(latestMs) >= dueMs'],
    ),
    searchSpace: 'cluster/timers',
  },
];
