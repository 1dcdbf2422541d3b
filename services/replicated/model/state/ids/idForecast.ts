/**
 * Forecasts from the stored ids whether a whole retention of them fits into memory. As in the alert
 * `RaftchartIdsWillFillMemory`, ids grow until they take their daily rate times `idKeptMs`.
 *
 * The rate is the mean of the day that ends with the newest id, so it does not matter for how long
 * the server was down. The two busiest hours count only as much as the third, which removes a
 * burst. If release 0.8.0 has expired ids of that day early, only the time since then counts.
 *
 * Limits: the forecast is too low if the load is younger than a day, or comes in one daily batch.
 * It omits the text receipts, and assumes that all other data keeps its size.
 */
import type { Steps } from '../../../../../actors/applying/slicing.js';
import type { ProcessMemory } from '../../../../platform/operations/memory/processMemory.js';
import type { InstanceStore } from '../instanceStore.js';
import { bytesOfRecords } from './receiptQueue.js';
import { digestBytes, lengthAt, plainRecordBytes, timeAt, viewOf } from './receiptRecord.js';
import { receiptLimits } from './receipts.js';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const minutesPerDay = 24 * 60;
/** Ids that are older than this say nothing about the present. */
const ageMinutesMax = 8 * minutesPerDay;
const sliceCountMax = 24;
/** A burst that is no longer than one slice touches at most this many. */
const burstSliceCount = 2;

/** The ids of one group, without the brief ones. */
export interface IdForecast {
  readonly keptMs: number;
  /** Their memory at present. */
  readonly bytes: number;
  /** The memory that new ones add. */
  readonly bytesPerMs: number;
}

/** Measures the ids that are stored at the time of this call. Each step reads one segment. */
export function forecastIds(
  { receipts, serves }: Pick<InstanceStore, 'receipts' | 'serves'>,
  keptMs: number,
  startMs: number,
): Steps<IdForecast> {
  return measure(receipts.lastingRecords(serves), receipts.forgottenUntilMs, keptMs, startMs);
}

/** The rate ignores the ids since `untilMs`, as they may follow a long downtime. */
function* measure(
  segments: readonly Uint8Array[],
  forgottenUntilMs: number,
  keptMs: number,
  untilMs: number,
): Steps<IdForecast> {
  const bytesByAge = new Float64Array(ageMinutesMax);
  let bytes = 0;
  for (const records of segments) {
    const view = viewOf(records);
    for (let at = 0, length: number; at < records.length; at += length) {
      length = lengthAt(view, at);
      bytes += bytesOfRecords(1, length);
      const ageMinutes = Math.floor((untilMs - timeAt(view, at)) / minuteMs);
      // The id of a new event has a digest, which those of release 0.8.0 lack.
      if (ageMinutes >= 0 && ageMinutes < ageMinutesMax)
        bytesByAge[ageMinutes]! += bytesOfRecords(
          1,
          Math.max(length, plainRecordBytes + digestBytes),
        );
    }
    yield;
  }
  const newest = bytesByAge.findIndex((it) => it > 0);
  if (newest < 0) return { keptMs, bytes, bytesPerMs: 0 };
  const completeMs = Math.min(keptMs, untilMs - newest * minuteMs - forgottenUntilMs);
  const minutes = Math.min(minutesPerDay, Math.max(completeMs, receiptLimits.keptMsMin) / minuteMs);
  return { keptMs, bytes, bytesPerMs: sustainedRate(bytesByAge.subarray(newest), minutes) };
}

/** Returns the winsorized mean of the first `minutes` values, per ms. */
function sustainedRate(bytesByMinute: Float64Array, minutes: number): number {
  const sliceMinutes = Math.ceil(minutes / sliceCountMax);
  const slices = Array.from({ length: Math.floor(minutes / sliceMinutes) }, (_, n) =>
    sumOf(bytesByMinute.subarray(n * sliceMinutes, (n + 1) * sliceMinutes)),
  );
  const cap = slices.toSorted((a, b) => b - a)[burstSliceCount]!;
  return sumOf(slices.map((it) => Math.min(it, cap))) / (slices.length * sliceMinutes * minuteMs);
}

/** Returns a warning if the ids of a process's groups will outgrow its limit. */
export function idShortageWarning(
  groups: readonly IdForecast[],
  { limit, used }: ProcessMemory,
): string | undefined {
  const { keptMs } = groups[0]!;
  const bytes = sumOf(groups.map((it) => it.bytes));
  const bytesPerMs = sumOf(groups.map((it) => it.bytesPerMs));
  const [finalBytes, otherBytes] = [bytesPerMs * keptMs, Math.max(0, used.bytes - bytes)];
  const roomBytes = limit.bytes - otherBytes;
  // A server that other data has filled has a warning of its own.
  if (roomBytes <= 0 || finalBytes <= Math.max(bytes, roomBytes)) return undefined;
  const fittingMs = Math.floor(roomBytes / bytesPerMs / minuteMs) * minuteMs;
  const lower = fittingMs < receiptLimits.keptMsMin ? '' : `, or lower idKeptMs below ${fittingMs}`;
  return (
    'the ids of events will fill the memory, and new work will then be refused: ' +
    `at their present rate of ${megabytes(bytesPerMs * 24 * hourMs)} a day, ` +
    `they need ${megabytes(finalBytes)} for idKeptMs of ${keptMs}, ` +
    `but maxmemory of ${megabytes(limit.bytes)} leaves them ${megabytes(roomBytes)}; ` +
    `raise --maxmemory (dataBytesMax) above ${megabytes(otherBytes + finalBytes)}${lower}`
  );
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(bytes < 1e7 ? 2 : 0)} MB`;

function sumOf(values: Iterable<number>): number {
  let sum = 0;
  for (const value of values) sum += value;
  return sum;
}
