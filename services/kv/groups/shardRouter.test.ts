import { describe, expect, it } from 'vitest';
import type { PortOutcome } from '../redis/commandPort.js';
import { encodeCommand, operation } from '../store/kvCommand.js';
import { latin1, latin1Bytes } from '../store/latin1.js';
import { MovingGroups } from './movingGroups.fixture.js';

const slots = { first: 0, last: 16_383 };
const append = encodeCommand(operation.append, 0, latin1Bytes('key'), latin1Bytes('x'));
const get = encodeCommand(operation.get, 0, latin1Bytes('key'));

/** A key with the value `x`, whose slot has just started migrating. */
function settingOut() {
  const groups = new MovingGroups(['giver', 'taker'], () => 1);
  const [giver, taker, { clock }] = [groups.group('giver'), groups.group('taker'), groups];
  const port = groups.process();
  port.execute(append, () => {});
  clock.advance(1_000);
  const give = giver.begin(slots, 'taker');
  const answers: string[] = [];
  const note = (outcome: PortOutcome) =>
    void answers.push(outcome.type === 'done' ? latin1(outcome.value) : outcome.type);
  return { giver, taker, clock, port, answers, note, arrive: () => taker.take(slots, give()) };
}

describe('a request for a migrating slot', () => {
  it('is served by the destination before the source has finished the move', () => {
    const { clock, port, answers, note, arrive } = settingOut();
    arrive();
    port.execute(append, note);
    clock.advance(4);
    expect(answers).toEqual([':2']);
    port.query(get, note);
    clock.advance(2);
    expect(answers).toEqual([':2', '$xx']);
  });

  it('runs exactly once if it reaches the destination before the slot does', () => {
    const { clock, port, answers, note, arrive } = settingOut();
    port.execute(append, note);
    clock.advance(10);
    expect(answers).toEqual([]);
    arrive();
    clock.advance(8);
    expect(answers).toEqual([':2']);
  });

  it('returns to the source if the migration is aborted', () => {
    const { giver, taker, clock, port, answers, note } = settingOut();
    port.execute(append, note);
    clock.advance(10);
    giver.end(slots, false);
    clock.advance(15);
    expect([answers, giver.keys, taker.keys]).toEqual([[':2'], 1, 0]);
  });

  it('is not sent to the destination once the move has taken too long', () => {
    const { taker, clock, port, answers, note } = settingOut();
    taker.isUp = false;
    clock.advance(100);
    port.execute(append, note);
    clock.advance(6_000);
    expect(answers).toEqual(['-TRYAGAIN slot 12539 is on its way; nothing was done, try again']);
  });
});
