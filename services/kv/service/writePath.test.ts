/** Bounds the depth of a write's path, so that no layer that only forwards goes unnoticed. */
import { afterEach, expect, it, vi } from 'vitest';
import { ServerActor } from '../../../actors/serverActor.js';
import { playKv } from '../../../properties/services/kv/playKv.js';
import { benignGroups } from '../../../sim/groups/groupsSchedule.js';
import { latin1 } from '../../platform/redis/protocol/latin1.js';
import { ShardSequencer } from '../../platform/sharding/shards/routing/shardSequencer.js';

const framesMax = 25;
const root = new URL('../../..', import.meta.url).pathname;
/** Matches the location of a frame in the product, and captures its last folder and its file. */
const productFramePattern =
  /^(?:\.build\/)?(?:services|actors)\/(?:\w+\/)*?((?:\w+\/)?\w+)\.[jt]s:/u;
const { stackTraceLimit } = Error;

afterEach(() => {
  vi.restoreAllMocks();
  Error.stackTraceLimit = stackTraceLimit;
});

/** Returns the files of the product's frames on the stack, outermost first. */
function productFrames(): string[] {
  const lines = new Error('trace').stack!.split('\n').toReversed();
  return lines.flatMap((line) => productFramePattern.exec(line.split(root)[1] ?? '')?.[1] ?? []);
}

/** Returns the frames from a SET's arrival on a socket to the call of `ServerActor.propose`. */
function framesOfSet(groups: readonly string[]): string[] {
  Error.stackTraceLimit = 100;
  const frames: string[] = [];
  const isTraced = (bytes: unknown) => latin1(bytes as Uint8Array).includes('traced');
  // oxlint-disable-next-line typescript/unbound-method -- the spy passes `this`
  const { propose } = ServerActor.prototype;
  // oxlint-disable-next-line typescript/unbound-method -- the spy passes `this`
  const { submit } = ShardSequencer.prototype;
  // The sequencer sends at the end of the tick, so the path consists of two stacks.
  vi.spyOn(ShardSequencer.prototype, 'submit').mockImplementation(function (
    this: ShardSequencer<unknown, unknown>,
    ...args
  ) {
    if (isTraced(args[0])) frames.push(...productFrames(), 'routing/shardSequencer');
    submit.apply(this, args);
  });
  vi.spyOn(ServerActor.prototype, 'propose').mockImplementation(function (
    this: ServerActor,
    ...args
  ) {
    if (isTraced(args[0].bytes)) frames.push(...productFrames());
    return propose.apply(this, args);
  });
  const load = [{ at: 4_000, client: 0, command: ['SET a traced.'] }];
  playKv({ schedule: { ...benignGroups(groups, 1, 4_500), load }, seed: 1 });
  return frames;
}

it.each([
  [['main'], 'routing/writeCoalescer'],
  [['main', 'main/2', 'main/3'], 'routing/shardRouter'],
])('a SET in the groups %j passes the port once, in at most 25 frames', (groups, stage) => {
  const frames = framesOfSet(groups);
  expect([frames[0], frames.at(-1)]).toEqual(['redis/connection', 'routing/requestHandler']);
  expect(frames).toContain(stage);
  expect(frames.filter((file) => file === 'routing/groupsPort')).toHaveLength(1);
  expect(frames.length, frames.join(' ')).toBeLessThanOrEqual(framesMax);
});
