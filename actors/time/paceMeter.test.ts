import { describe, expect, it } from 'vitest';
import { type MeasuredPace, PaceMeter } from './paceMeter.js';

function startMeter(crowds: number[] = []) {
  const told: MeasuredPace[] = [];
  const crowd = () => crowds.shift() ?? 0;
  return { meter: new PaceMeter((pace) => told.push(pace), crowd), told };
}

describe('the delay meter', () => {
  it('reports nothing while disk and process are fast', () => {
    const { meter, told } = startMeter();
    for (let number = 0; number < 100; number++) {
      meter.synced(number % 10);
      meter.woke(number % 10);
    }
    expect(told).toEqual([]);
  });

  it('reports a slow write at once, and again only after a large change', () => {
    const { meter, told } = startMeter();
    for (const ms of [150, 155, 140, 150, 160]) meter.synced(ms);
    expect(told).toEqual([{ syncMs: 150, pauseMs: 0, crowdMs: 0 }]);
    meter.synced(300);
    expect(told.at(-1)).toEqual({ syncMs: 300, pauseMs: 0, crowdMs: 0 });
  });

  it('returns to zero after enough fast writes', () => {
    const { meter, told } = startMeter();
    meter.synced(150);
    for (let number = 0; number < 30; number++) meter.synced(1);
    expect(told.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });

  it('caps a long pause, and lets it decay', () => {
    const { meter, told } = startMeter();
    meter.woke(60_000);
    expect(told).toEqual([{ syncMs: 0, pauseMs: 400, crowdMs: 0 }]);
    for (let number = 0; number < 30; number++) meter.woke(0);
    expect(told.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });

  it('reports sustained CPU contention, but not spikes or normal load', () => {
    const { meter, told } = startMeter([9, 1, 9, 9, 1, 3, 3, 3, 7, 8, 9]);
    for (let number = 0; number < 10; number++) meter.woke(0);
    expect(told).toEqual([]);
    meter.woke(0);
    expect(told).toEqual([{ syncMs: 0, pauseMs: 0, crowdMs: 600 }]);
    meter.woke(0);
    expect(told.at(-1)).toEqual({ syncMs: 0, pauseMs: 0, crowdMs: 0 });
  });
});
