import { describe, expect, it } from 'vitest';
import { finishSteps } from '../../../../../actors/applying/slicing.js';
import { idKeptMsDefault } from './idExpiry.js';
import { forecastIds, idShortageWarning } from './idForecast.js';
import { Receipts, receiptLimits } from './receipts.js';

const hourMs = 3_600_000;
const nowMs = 1_000 * hourMs;
/** The memory of an id with a digest. */
const idBytes = 56 + 5 / 0.75;

/** `perHour` ids an hour, from `from` hours ago until `to` hours ago. */
type Load = readonly [from: number, to: number, perHour: number];

/** Returns receipts as release 0.8.0 stores them, without digests. */
function receiptsOf(loads: readonly Load[], isBrief = false): Receipts {
  const times = loads.flatMap(([from, to, perHour]) =>
    Array.from({ length: (from - to) * perHour }, (_, n) => nowMs - (from - n / perHour) * hourMs),
  );
  const receipts = new Receipts();
  for (const [index, at] of times.sort((a, b) => a - b).entries()) {
    const receipt = { address: `order/${index % 50}`, id: `${index}`, index };
    receipts.add({ ...receipt, at: Math.ceil(at), outcomes: [{ handled: true }] }, isBrief);
  }
  return receipts;
}

const forecastOf = (receipts: Receipts, keptMs = idKeptMsDefault) =>
  finishSteps(forecastIds({ receipts, serves: () => true }, keptMs, nowMs));

function expectRate(receipts: Receipts, perHour: number, keptMs?: number): void {
  const measured = (forecastOf(receipts, keptMs).bytesPerMs * hourMs) / idBytes;
  expect(Math.abs(measured - perHour)).toBeLessThanOrEqual(perHour * 0.03);
}

describe('the rate of ids', () => {
  it.each<[string, number, ...Load[]]>([
    ['no ids', 0],
    ['a steady day', 120, [24, 0, 120]],
    ['a day with eight working hours', 120, [20, 12, 360]],
    ['a day before a downtime', 120, [96, 72, 120]],
    ['a day before a downtime, and ids since the start', 120, [96, 72, 120], [-0.1, -1, 120]],
    ['a load that has fallen', 60, [72, 24, 240], [24, 0, 60]],
    ['a burst in a young cluster', 0, [0.25, 0, 20_000]],
    ['a burst of an hour in a mostly idle cluster', 2, [48, 0, 2], [5.5, 4.5, 5_000]],
  ])('is right for %s', (_, perHour, ...loads) => expectRate(receiptsOf(loads), perHour));

  it('ignores brief ids', () => expectRate(receiptsOf([[24, 0, 120]], true), 0));

  it('ignores the shards that have moved to another group', () => {
    const store = { receipts: receiptsOf([[24, 0, 120]]), serves: () => false };
    expect(finishSteps(forecastIds(store, idKeptMsDefault, nowMs)).bytesPerMs).toBe(0);
  });

  it('is right for a retention of less than a day', () =>
    expectRate(receiptsOf([[2, 0, 600]]), 600, 2 * hourMs));

  it.each([2, 0.25])('is right if a snapshot of 0.8.0 has only %d hours left', (hours) => {
    const lines = [...receiptsOf([[hours, 0, 6_000]]).freeze()].map((line) => JSON.parse(line));
    const idShortage = { forgottenUntilMs: nowMs - hours * hourMs };
    const restored = new Receipts();
    for (const line of [...lines, { idShortage }]) expect(restored.restore(line)).toBe(true);
    expectRate(restored, 6_000);
  });

  it('is right if a log entry of 0.8.0 has expired ids early', () => {
    const receipts = receiptsOf([[3, 0, 1_200]]);
    const { keptMsMin: keptMs } = receiptLimits;
    receipts.expire({ kind: 'expireIds', keptMs, count: 2_400, isEarly: true }, nowMs, () => true);
    expectRate(receipts, 1_200);
  });
});

describe('the warning', () => {
  const group = { keptMs: idKeptMsDefault, bytes: 50e6, bytesPerMs: 50e6 / (24 * hourMs) };
  const warningOf = (groups: readonly (typeof group)[], usedBytes: number, limitBytes: number) =>
    idShortageWarning(groups, {
      limit: { bytes: limitBytes, heapBytes: limitBytes },
      used: { bytes: usedBytes, heapBytes: 0 },
      groupCount: groups.length,
    });

  it('has the figures of all groups together, and both remedies', () => {
    expect(warningOf([group, group], 300e6, 500e6)).toBe(
      'the ids of events will fill the memory, and new work will then be refused: at their ' +
        'present rate of 100 MB a day, they need 700 MB for idKeptMs of 604800000, but maxmemory ' +
        'of 500 MB leaves them 300 MB; raise --maxmemory (dataBytesMax) above 900 MB, or lower ' +
        'idKeptMs below 259200000',
    );
  });

  it('ends with either remedy', () => {
    expect(warningOf([group, group], 300e6, 901e6)).toBeUndefined();
    const shorter = { ...group, keptMs: 259_000_000 };
    expect(warningOf([shorter, shorter], 300e6, 500e6)).toBeUndefined();
  });

  it('does not blame the ids if other data has filled the memory', () => {
    expect(warningOf([group], 600e6, 500e6)).toBeUndefined();
  });
});
