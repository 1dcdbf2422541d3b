/**
 * The versioned watch: the one way to wait for a change.
 *
 * A *topic* is something that changes, such as a key, an actor instance or a message queue. Its
 * *version* grows with every change. A watch names a topic and the version that its caller has
 * seen, and ends when a greater version is published. Versions never repeat, so a topic that
 * changes and changes back still ends its watches. Versions come from the log, so a caller can
 * continue at any server, and a server that lags behind stays silent until it has caught up.
 *
 * The owner of a topic keeps its state and its version. Before it starts a watch, it checks whether
 * the topic is already past the caller's version. `watches.ts` adds the limits and the timeout of
 * watches that arrive as requests.
 */
import { ShortLivedMap } from '../basics/shortLivedMap.js';
import type { Cancel } from '../time/clock.js';

/** The version of a topic that has ended or moved elsewhere. It ends every watch of the topic. */
export const finalVersion = Number.POSITIVE_INFINITY;

type Listener<Change> = (change: Change, version: number) => void;

interface Watch<Change> {
  readonly after: number;
  readonly listener: Listener<Change>;
}

export class VersionedWatches<Topic, Change = void> {
  readonly #watchesByTopic = new ShortLivedMap<Topic, Set<Watch<Change>>>();

  /** The number of topics that have a watch. */
  get topicCount(): number {
    return this.#watchesByTopic.size;
  }

  /** Returns a copy of the list of topics that have a watch. */
  topics(): Topic[] {
    return [...this.#watchesByTopic.all.keys()];
  }

  /** Calls `done` once, with the first change whose version is greater than `after`. */
  wait(topic: Topic, after: number, done: Listener<Change>): Cancel {
    const cancel = this.follow(topic, after, (change, version) => {
      cancel();
      done(change, version);
    });
    return cancel;
  }

  /** Calls `listener` with every change whose version is greater than `after`, until cancelled. */
  follow(topic: Topic, after: number, listener: Listener<Change>): Cancel {
    const watch: Watch<Change> = { after, listener };
    const watches = this.#watchesByTopic.get(topic) ?? new Set();
    this.#watchesByTopic.set(topic, watches.add(watch));
    return () => {
      if (watches.delete(watch) && watches.size === 0) this.#watchesByTopic.delete(topic);
    };
  }

  /**
   * Passes a change to the watches that have not seen `version`, in the order of their arrival. A
   * watch that a listener starts does not receive this change.
   */
  publish(topic: Topic, version: number, change: Change): void {
    const watches = this.#watchesByTopic.get(topic);
    if (watches === undefined) return;
    const dueWatches = [...watches].filter(({ after }) => after < version);
    for (const watch of dueWatches) if (watches.has(watch)) watch.listener(change, version);
  }
}
