import { expect, it } from 'vitest';
import { decodePlanEvent } from './planEvent.js';

it('accepts the events that operators may send', () => {
  for (const event of [
    { type: 'join', groups: { 'main/2': ['10.0.0.4:7101', '10.0.0.5:7101'] } },
    { type: 'join', groups: { main: ['10.0.0.4:7101'] } },
    { type: 'leave', groups: ['main/2'] },
    { type: 'move', first: 0, last: 99, group: 'main/2' },
    { type: 'lose', groups: ['main/2'] },
  ]) {
    expect(decodePlanEvent(JSON.stringify(event), 'main')).toEqual(event);
  }
});

it.each([
  ['join', /is JSON, such as/u],
  ['null', /is JSON, such as/u],
  ['{}', /^type: give join/u],
  ['{"type":"emptied","groups":["main"]}', /^type: give join/u],
  [
    '{"type":"join","groups":{"north/2":["h:1"]}}',
    /^north\/2 is not a group name of this cluster/u,
  ],
  ['{"type":"join","groups":{"main/2":["nowhere"]}}', /^main\/2: name its servers/u],
  ['{"type":"join","groups":{"main/2":[]}}', /^main\/2: name its servers/u],
  ['{"type":"join"}', /^join: groups/u],
  ['{"type":"move","first":"0","last":1,"group":"main"}', /^move: first/u],
])('reports a one-line error for %s', (text, reason) => {
  expect(decodePlanEvent(text, 'main')).toMatch(reason);
});
