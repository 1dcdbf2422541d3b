/**
 * A server "always uses the latest configuration in its log" (§6), or else that of its snapshot. It
 * never uses an overwritten or older one.
 */
import type { Step } from '../../../actors/serverActor.js';
import { type Configuration, decodeConfiguration } from '../../../machines/configuration.js';
import type { ServerContext } from '../../../machines/context.js';
import type { Persist } from '../../../machines/effects.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const configurationFollowsTheLog: Law = {
  name: 'Configuration Follows the Log',
  sentence: 'A server uses the latest configuration in its log, or else that of its snapshot.',
  watch: () => new ConfigurationWatch(),
};

class ConfigurationWatch implements Watch {
  readonly sometimes = { 'a server used the configuration of its snapshot': 0 };
  /** The indexes of the configuration entries in each server's log, ascending. */
  readonly #places = new Map<ServerId, number[]>();
  /** The committed configurations as text, by index. */
  readonly #committed = new Map<number, string>();

  started(server: ServerId, { after }: Step): string | undefined {
    const { log } = after.context;
    const places: number[] = [];
    for (let index = log.firstIndex; index <= log.lastIndex; index++) {
      if (log.entryAt(index)!.kind === 'configuration') places.push(index);
    }
    this.#places.set(server, places);
    return this.#agrees(server, after.context, places);
  }

  step(server: ServerId, { before, after, effects }: Step): string | undefined {
    const was = before!.context;
    const is = after.context;
    if (was.log === is.log && was.configuration === is.configuration) return undefined;
    const places = this.#places.get(server) ?? [];
    this.#places.set(server, places);
    let isMoved = false;
    for (const effect of effects) {
      if (effect.type === 'persist' && changesPlaces(places, effect)) isMoved = true;
    }
    const latest = places.at(-1);
    while (places.length > 0 && places[0]! <= is.log.base.index) places.shift();
    // The latest configuration may have been compacted; the snapshot then holds it.
    const isCovered = places.at(-1) !== latest || was.snapshot !== is.snapshot;
    if (!isMoved && !isCovered && was.configuration === is.configuration) return undefined;
    return this.#agrees(server, is, places);
  }

  /** Checks that a committed configuration is the same on all servers, from log or snapshot. */
  #isWhole(server: ServerId, { configuration, commitIndex }: ServerContext): string | undefined {
    const { index } = configuration;
    if (index === 0 || index > commitIndex) return undefined;
    const known = this.#committed.get(index);
    const text = textOf(configuration);
    if (known === undefined) this.#committed.set(index, text);
    if (known === undefined || known === text) return undefined;
    return `${server} has read ${text} from its snapshot, not ${known}`;
  }

  #agrees(server: ServerId, context: ServerContext, places: readonly number[]) {
    const { log, snapshot, configuration } = context;
    const latest = places.at(-1);
    let due = snapshot.configuration;
    if (latest === undefined) this.sometimes['a server used the configuration of its snapshot']++;
    else due = decodeConfiguration(latest, log.entryAt(latest)!.bytes);
    const where = latest === undefined ? 'of its snapshot' : 'at the end of its log';
    if (textOf(configuration) !== textOf(due)) {
      return `${server} uses the configuration of entry ${configuration.index}, not that ${where}`;
    }
    return this.#isWhole(server, context);
  }
}

/** Updates `indexes` for a write. Returns whether a configuration was added or removed. */
function changesPlaces(places: number[], { base, entries }: Persist): boolean {
  const before = places.length;
  if (base !== undefined) places.length = 0;
  const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
  while (places.length > 0 && places.at(-1)! >= first) places.pop();
  const isTaken = places.length < before;
  const left = places.length;
  for (const { kind, index } of entries) if (kind === 'configuration') places.push(index);
  return isTaken || places.length > left;
}

/**
 * Formats all fields of a configuration. The stored encoding is unsuitable: it omits fields for
 * compatibility with the first release, so it would hide a field that is wrongly dropped.
 */
function textOf(configuration: Configuration): string {
  const all = Object.entries(configuration).filter(([name]) => name !== 'voters');
  return JSON.stringify(all.sort(([a], [b]) => (a < b ? -1 : 1)));
}
