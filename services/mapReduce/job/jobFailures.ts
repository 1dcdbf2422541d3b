/**
 * Handles failed attempts: the task is retried up to the attempt limit.
 *
 * If skipping is enabled, a record is skipped once two attempts have failed on it, as in the
 * MapReduce paper (§4.6). If a map task runs out of attempts and no record can be blamed, its whole
 * input is skipped.
 */
import type { JobContext, JobEventOf, Skipped, TaskRecord } from './jobContext.js';
import { type ByteRange, formatLocation, splitOf } from './jobPlan.js';
import { finishTask, skippedToken } from './jobTasks.js';

/** A job fails if it would have to skip more records and splits than this. */
export const skippedMax = 1_000;
/**
 * The minimum attempt limit for a task that fails on a known record. Skipping a record can take
 * three attempts: the first crash does not identify the record, and then it must fail twice.
 */
const attemptsForBadRecord = 3;
/** Failure reasons come from user code, so they are truncated to this length. */
export const reasonLengthMax = 500;

interface Failure {
  readonly reason: string;
  readonly record: TaskRecord | undefined;
  readonly isPermanent?: true | undefined;
}

/** Records a failed attempt, and requeues its task unless the attempt limit is reached. */
export function failAttempt(before: JobContext, event: JobEventOf<'failed'>): JobContext {
  const attempt = before.attempts.find(({ token }) => token === event.token)!;
  const { task, isLate } = attempt;
  const record = recordOf(before, task, event.record);
  const failure = { reason: event.reason.slice(0, reasonLengthMax), record };
  const context = {
    ...before,
    attempts: before.attempts.filter((other) => other !== attempt),
    // A timed-out attempt's task has already been requeued.
    again: isLate ? before.again : [...before.again, task],
  };
  // If the record has since been marked as skipped, do not count this failure: the attempt started
  // before that decision.
  if (
    record !== undefined &&
    context.skipped.some((skippedRecord) => isSameRecord(skippedRecord, record))
  )
    return context;
  if (context.plan!.isSkipping && record !== undefined)
    return suspectOrSkipRecord(context, record, failure);
  return countFailure(context, task, { ...failure, isPermanent: event.isPermanent });
}

/** Returns the reported record, or undefined if it is not within this map task's split. */
function recordOf(
  { plan, maps }: JobContext,
  task: number,
  range: ByteRange | undefined,
): TaskRecord | undefined {
  if (range === undefined || maps.length > 0) return undefined;
  const { from, to } = range;
  const split = splitOf(plan!, task);
  const isInteger = Number.isSafeInteger(from) && Number.isSafeInteger(to);
  return isInteger && split.from <= from && from < split.to && from < to
    ? { task, from, to }
    : undefined;
}

function isSameRecord(record: TaskRecord, other: TaskRecord): boolean {
  return record.task === other.task && record.from === other.from;
}

/** Marks a record as suspect after its first failure, and skips it after the second. */
function suspectOrSkipRecord(
  context: JobContext,
  record: TaskRecord,
  failure: Failure,
): JobContext {
  const { suspects, failures } = context;
  const otherSuspects = suspects.filter((suspect) => !isSameRecord(suspect, record));
  if (otherSuspects.length === suspects.length) {
    return countFailure({ ...context, suspects: [...suspects, record] }, record.task, failure);
  }
  const resetFailures = { ...failures, [record.task]: 0 };
  return skipRecord(
    { ...context, suspects: otherSuspects, failures: resetFailures },
    { ...failure, ...record },
  );
}

/** Counts a failed attempt. At the attempt limit, skips the task's split or fails the job. */
function countFailure(context: JobContext, task: number, failure: Failure): JobContext {
  const { plan, maps, failures } = context;
  const { attemptsMax, isSkipping } = plan!;
  const isMapping = maps.length === 0;
  const failureCount = (failures[task] ?? 0) + 1;
  const updated = { ...context, failures: { ...failures, [task]: failureCount } };
  const isRecordKnown = isSkipping && failure.record !== undefined;
  const countMax = isRecordKnown ? Math.max(attemptsForBadRecord, attemptsMax) : attemptsMax;
  if (failureCount < countMax && failure.isPermanent !== true) return updated;
  if (!isSkipping || !isMapping)
    return { ...updated, failure: failureText(updated, task, failure) };
  const split = { ...splitOf(plan!, task), task, reason: failure.reason };
  // The whole split is skipped now, so drop the entries for its individual records.
  const skipped = context.skipped.filter((skippedRecord) => skippedRecord.task !== task);
  // Complete the task with a dummy attempt id, so that reduce tasks read no files from it.
  return skipRecord({ ...updated, ...finishTask(updated, task, skippedToken), skipped }, split);
}

function skipRecord(context: JobContext, { task, from, to, reason }: Skipped): JobContext {
  const { skipped } = context;
  if (skipped.length < skippedMax) {
    return { ...context, skipped: [...skipped, { task, from, to, reason }] };
  }
  const location = formatLocation({ ...splitOf(context.plan!, task), from, to });
  const failure = `${skippedMax} records are left out already, and ${location} would be one more`;
  return { ...context, failure: `${failure}: ${reason}` };
}

function failureText(context: JobContext, task: number, failure: Failure): string {
  const { plan, maps, reduces } = context;
  const { reason, record } = failure;
  const failureCountText = failure.isPermanent
    ? 'failed'
    : `came to nothing ${plan!.attemptsMax} times; the last time`;
  if (reduces.length > 0)
    return `to put the outputs into their places ${failureCountText}: ${reason}`;
  if (maps.length > 0) return `reduce task ${task} ${failureCountText}: ${reason}`;
  const split = splitOf(plan!, task);
  if (record !== undefined) {
    return (
      `map task ${task} ${failureCountText} at ` +
      `${formatLocation({ ...split, ...record })}: ${reason}`
    );
  }
  return `map task ${task} (${formatLocation(split)}) ${failureCountText}: ${reason}`;
}

/**
 * Converts a job's stored `context.failure` into the message to show. The stored wording must not
 * change, because it is part of the state digest in existing logs. If it changed, replaying those
 * logs would stop the server with `RAFT_DIVERGED`.
 */
export function failureMessage(stored: string): string {
  const skipLimit = /^(\d+ records are) left out already/u;
  if (skipLimit.test(stored)) return stored.replace(skipLimit, '$1 already skipped');
  return stored
    .replace(/^to put the outputs into their places/u, 'publishing the outputs')
    .replace(/came to nothing(?= \d+ times; the last time)/u, 'failed');
}
