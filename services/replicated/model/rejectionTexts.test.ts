import { describe, expect, it } from 'vitest';
import { reasonOfText, rejectionTextOf } from './rejectionTexts.js';

const cases = ['noSendCommand', 'noListQuery', 'incompatibleInstances'] as const;
const tooOld = 'a server of the cluster runs an earlier release of raftchart';

describe('the rejection of a released server', () => {
  it.each([
    [`send: ${tooOld}`, ['unsupported', 'noSendCommand']],
    ['there is no such duty: {"duty":"send"}', ['unsupported', 'noSendCommand']],
    [`forget: ${tooOld}`, ['unsupported']],
    ['there is no machine undefined; there are: order', ['noListQuery']],
    ['version 2 does not have the states of order/1', ['incompatibleInstances']],
    ['send: the machine threw', []],
  ])('"%s" has the codes %j', (message, expected) => {
    const found = cases.filter((name) => rejectionTextOf(new Error(message), name) !== undefined);
    expect([reasonOfText(message), ...found].filter((it) => it !== 'threw')).toEqual(expected);
  });

  it('is quoted without what precedes it', () => {
    const text = 'version 2 cannot take over \n- order/1';
    expect(rejectionTextOf(new Error(`threw: ${text}`), 'incompatibleInstances')).toBe(text);
  });
});
