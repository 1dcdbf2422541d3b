import { describe, expect, it } from 'vitest';
import { ConfigSettings } from './settings.js';

describe('ConfigSettings', () => {
  it('stores settings and finds them by pattern', () => {
    const settings = new ConfigSettings({ maxclients: '10' });
    expect(
      settings.set([
        ['some-name', 'on'],
        ['save', '60 1'],
      ]),
    ).toBeUndefined();
    expect(settings.matching(['some-*'])).toEqual([['some-name', 'on']]);
    expect(settings.matching(['save', 'maxclients'])).toEqual([
      ['maxclients', '10'],
      ['save', '60 1'],
    ]);
  });

  it('rejects a read-only setting, and then stores none', () => {
    const settings = new ConfigSettings({ maxclients: '10' });
    const error = settings.set([
      ['other', '1'],
      ['maxclients', '20'],
    ]);
    expect(error).toEqual({ name: 'maxclients', reason: "can't set immutable config" });
    expect(settings.matching(['other'])).toEqual([]);
  });

  it('has two names for the threshold of BUSY, which must be a number', () => {
    const settings = new ConfigSettings({});
    expect(settings.matching(['lua-time-limit'])).toEqual([['lua-time-limit', '5000']]);
    expect(settings.set([['lua-time-limit', '10']])).toBeUndefined();
    expect(settings.set([['busy-reply-threshold', 'soon']])?.reason).toMatch('must be a number');
    expect(settings.matching(['busy-*'])).toEqual([['busy-reply-threshold', '10']]);
  });

  it('does not pretend to evict keys', () => {
    const settings = new ConfigSettings({});
    expect(settings.set([['maxmemory-policy', 'allkeys-lru']])?.reason).toMatch('evicts no keys');
    expect(settings.set([['maxmemory-policy', 'noeviction']])).toBeUndefined();
  });

  it('does not pretend to turn on keyspace notifications', () => {
    const settings = new ConfigSettings({});
    expect(settings.set([['notify-keyspace-events', 'Ex']])?.reason).toMatch('no keyspace notif');
    expect(settings.set([['notify-keyspace-events', '']])).toBeUndefined();
  });

  it('limits the length and number of settings', () => {
    const settings = new ConfigSettings({});
    expect(settings.set([['name', 'x'.repeat(5000)]])?.reason).toMatch('longer than');
    let rejectedCount = 0;
    for (let n = 0; n < 1100; n++)
      if (settings.set([[`name ${n}`, '']]) !== undefined) rejectedCount++;
    expect(rejectedCount).toBe(100);
    expect(settings.set([['name 1', 'again']])).toBeUndefined();
  });
});
