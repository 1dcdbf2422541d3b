import { describe, expect, it } from 'vitest';
import { finalVersion, VersionedWatches } from './versionedWatches.js';

function setUp() {
  const watches = new VersionedWatches<string, string>();
  const received: string[] = [];
  const recordAs = (name: string) => (change: string, version: number) =>
    void received.push(`${name} ${change} ${version}`);
  return { watches, received, recordAs };
}

describe('a versioned watch', () => {
  it('ends once, with the first version of its topic that it has not seen', () => {
    const { watches, received, recordAs } = setUp();
    watches.wait('a', 2, recordAs('ahead'));
    watches.wait('a', 0, recordAs('behind'));
    watches.publish('b', 9, 'other');
    for (const version of [1, 2, 3, 4]) watches.publish('a', version, 'same');
    expect(received).toEqual(['behind same 1', 'ahead same 3']);
    expect(watches.topicCount).toBe(0);
  });

  it('ends with the final version, whatever it has seen', () => {
    const { watches, received, recordAs } = setUp();
    watches.wait('a', Number.MAX_SAFE_INTEGER, recordAs('watch'));
    watches.publish('a', finalVersion, 'moved');
    expect(received).toEqual(['watch moved Infinity']);
  });

  it('can follow every later change', () => {
    const { watches, received, recordAs } = setUp();
    const cancel = watches.follow('a', 1, recordAs('watch'));
    for (const version of [1, 2, 3]) watches.publish('a', version, 'x');
    cancel();
    watches.publish('a', 4, 'x');
    expect(received).toEqual(['watch x 2', 'watch x 3']);
  });

  it('can be cancelled twice without an effect on later watches', () => {
    const { watches, received, recordAs } = setUp();
    const cancel = watches.wait('a', 0, recordAs('cancelled'));
    cancel();
    expect(watches.topics()).toEqual([]);
    watches.wait('a', 0, recordAs('later'));
    cancel();
    expect(watches.topics()).toEqual(['a']);
    watches.publish('a', 1, 'x');
    expect(received).toEqual(['later x 1']);
  });

  it('misses the change during which another listener starts or cancels it', () => {
    const { watches, received, recordAs } = setUp();
    watches.wait('a', 0, () => {
      watches.wait('a', 0, recordAs('started'));
      cancel();
    });
    const cancel = watches.wait('a', 0, recordAs('cancelled'));
    watches.publish('a', 1, 'x');
    watches.publish('a', 2, 'y');
    expect(received).toEqual(['started y 2']);
  });
});
