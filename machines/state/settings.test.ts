import { describe, expect, it } from 'vitest';
import { defaultSettings, type Settings, settingsFlaw } from './settings.js';

const validate = (settings: Partial<Settings>) => settingsFlaw({ ...defaultSettings, ...settings });

describe('settings', () => {
  it('are valid by default', () => expect(validate({})).toBeUndefined());

  it('allow zero trailing entries and zero clock drift', () => {
    const zeros = { trailingEntriesMax: 0, trailingBytesMax: 0, clockDriftPercentMax: 0 };
    expect(validate(zeros)).toBeUndefined();
  });

  it.each([
    ['a limit that is NaN', { entriesPerMessageMax: Number.NaN }, /entriesPerMessageMax: NaN/],
    ['a limit of zero', { messagesInFlightMax: 0 }, /messagesInFlightMax: 0 .* at least 1/],
    ['a negative limit', { trailingEntriesMax: -1 }, /trailingEntriesMax: -1 .* at least 0/],
    [
      'a minimum election timeout above the maximum',
      { electionTimeoutMinMs: 500 },
      /electionTimeoutMinMs: 500/,
    ],
    [
      'a minimum retry delay above the maximum',
      { retryMinMs: 200 },
      /retryMinMs: 200 is more than/,
    ],
    [
      'a commit notice slower than the heartbeat',
      { commitNoticeMs: 60 },
      /commitNoticeMs: 60 is more than/,
    ],
    ['a message larger than the window', { bytesPerMessageMax: 2 ** 24 }, /bytesPerMessageMax/],
    [
      'a heartbeat above half the election timeout',
      { heartbeatMs: 101 },
      /heartbeatMs: 101 .* election/,
    ],
    [
      'a clock drift that leaves no lease',
      { clockDriftPercentMax: 100 },
      /clockDriftPercentMax: 100/,
    ],
  ])('are rejected with %s', (_title, settings, pattern) =>
    expect(validate(settings)).toMatch(pattern),
  );
});

it('settings may be exactly at their bounds', () => {
  expect(validate({ heartbeatMs: 100, commitNoticeMs: 100 })).toBeUndefined();
});
