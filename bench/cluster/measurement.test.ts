import { describe, expect, it } from 'vitest';
import type { Measurement } from './measurement.js';
import { compareWithTarget, type RatioTarget } from './measurement.js';

const target: RatioTarget = { kind: 'set', connections: 1, outstanding: 64, ratioMin: 2 };

function measurementOf(
  operationsPerSecond: number,
  operationsPerServerSecond: number,
): Measurement {
  return {
    operationsPerSecond,
    operationsPerServerSecond,
    p50Ms: 1,
    p99Ms: 1,
    serverCores: 1,
    generatorCores: 0,
    otherCores: 0,
    generatorMicroseconds: 1,
  };
}

describe('a target', () => {
  it('is met if both ratios reach it', () => {
    const ratio = compareWithTarget(target, measurementOf(2000, 3000), measurementOf(1000, 1000));
    expect(ratio).toMatchObject({
      throughputRatio: 2,
      cpuEfficiencyRatio: 3,
      missedTargetMessage: undefined,
    });
  });

  it('is missed if either ratio falls short, and the message gives both', () => {
    const bySpeed = compareWithTarget(target, measurementOf(1999, 3000), measurementOf(1000, 1000));
    expect(bySpeed.missedTargetMessage).toContain('SET, 1 connection, 64 outstanding');
    const byProcessor = compareWithTarget(
      target,
      measurementOf(3000, 1500),
      measurementOf(1000, 1000),
    );
    expect(byProcessor.missedTargetMessage).toContain('1.50 times those per server-CPU-s');
  });

  it('is missed if the median latency exceeds its limit', () => {
    const messageAt = (p50Ms: number) =>
      compareWithTarget(
        { ...target, latencyRatioMax: 0.6 },
        { ...measurementOf(3000, 3000), p50Ms },
        measurementOf(1000, 1000),
      ).missedTargetMessage;
    expect(messageAt(0.6)).toBeUndefined();
    expect(messageAt(0.7)).toContain('0.70 times the median latency');
  });

  it('is missed if no operation completed', () => {
    expect(
      compareWithTarget(target, measurementOf(0, 0), measurementOf(0, 0)).missedTargetMessage,
    ).toContain('NaN');
  });
});
