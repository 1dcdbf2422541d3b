/**
 * A lock with fencing tokens: `node examples/recipes/fencedLock.js`. A worker stalls for longer
 * than its lease, and then writes, believing that it still holds the lock. No lock can prevent that
 * alone, so the printer rejects any token lower than the highest it has seen.
 */
import { createCluster, replicate } from 'raftchart';
import { acquire, lock } from 'raftchart/recipes';

/** The protected resource. It knows no locks, and only remembers the highest token it has seen. */
class Printer {
  #highestToken = 0;

  print(token, text) {
    if (token < this.#highestToken) {
      console.log(
        `printer: rejected "${text}", token ${token} is older than ${this.#highestToken}`,
      );
      return;
    }
    this.#highestToken = token;
    console.log(`printer: ${text}, with token ${token}`);
  }
}

/** Simulates a stalled process: its timers never fire, so it never renews its lease. */
const stalledClock = {
  monotonicMs: () => performance.now(),
  wallMs: Date.now,
  defer: setImmediate,
  schedule: () => () => {},
};

const machines = replicate({ lock });
const cluster = await createCluster({ servers: 3, stateMachine: machines });
try {
  const printer = new Printer();
  const printerLock = machines.actor(cluster, 'lock', 'printer');

  const ann = await acquire(printerLock, { holder: 'ann', leaseMs: 500, clock: stalledClock });
  printer.print(ann.token, 'page 1 of ann');

  // Ann stalls. Bob waits until her lease expires, after half a second of log time.
  const bob = await acquire(printerLock, { holder: 'bob', leaseMs: 10_000 });
  printer.print(bob.token, 'page 1 of bob');

  // A live holder keeps the lock for as long as it wants, even across a leader change.
  await cluster.leader()?.stop();
  await new Promise((resolve) => setTimeout(resolve, 1_500));
  console.log(`bob ${bob.signal.aborted ? 'has lost' : 'still has'} the lock`);

  // Ann resumes where she stalled.
  printer.print(ann.token, 'page 2 of ann');
  printer.print(bob.token, 'page 2 of bob');
  await bob.release();
} finally {
  await cluster.stop();
}
