/**
 * A server "always uses the latest configuration in its log" (§6). If the log has no configuration,
 * the server uses the configuration of its snapshot. It never uses an overwritten or older
 * configuration.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import { type Configuration, decodeConfiguration } from '../../../machines/state/configuration.js';
import type { ServerContext } from '../../../machines/state/context.js';
import type { Persist } from '../../../machines/state/effects.js';
import type { ServerId } from '../../../machines/state/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const configurationFollowsTheLog: Law = {
  name: 'Configuration Follows the Log',
  sentence: 'A server uses the latest configuration in its log, or else that of its snapshot.',
  watch: () => new ConfigurationWatch(),
};

class ConfigurationWatch implements Watch {
  readonly sometimes = { 'a server used the configuration of its snapshot': 0 };
  /** The indexes of the configuration entries in each server's log, ascending. */
  readonly #configurationIndexes = new Map<ServerId, number[]>();
  /** The committed configurations as text, by index. */
  readonly #committed = new Map<number, string>();

  started(server: ServerId, { after }: ServerStep): string | undefined {
    const { log } = after.context;
    const indexes: number[] = [];
    for (let index = log.firstIndex; index <= log.lastIndex; index++) {
      if (log.entryAt(index)!.kind === 'configuration') indexes.push(index);
    }
    this.#configurationIndexes.set(server, indexes);
    return this.#checkLatest(server, after.context, indexes);
  }

  step(server: ServerId, { before, after, effects }: ServerStep): string | undefined {
    const previous = before!.context;
    const current = after.context;
    if (previous.log === current.log && previous.configuration === current.configuration)
      return undefined;
    const indexes = this.#configurationIndexes.get(server) ?? [];
    this.#configurationIndexes.set(server, indexes);
    let hasChanged = false;
    for (const effect of effects) {
      if (effect.type === 'persist' && updateIndexes(indexes, effect)) hasChanged = true;
    }
    const latestIndex = indexes.at(-1);
    while (indexes.length > 0 && indexes[0]! <= current.log.base.index) indexes.shift();
    // The latest configuration may have been compacted; the snapshot then holds it.
    const isFromSnapshot = indexes.at(-1) !== latestIndex || previous.snapshot !== current.snapshot;
    if (!hasChanged && !isFromSnapshot && previous.configuration === current.configuration)
      return undefined;
    return this.#checkLatest(server, current, indexes);
  }

  /** Checks that all servers agree on a committed configuration, from the log or a snapshot. */
  #checkCommitted(server: ServerId, { configuration, commitIndex }: ServerContext) {
    const { index } = configuration;
    if (index === 0 || index > commitIndex) return undefined;
    const firstSeen = this.#committed.get(index);
    const text = configurationText(configuration);
    if (firstSeen === undefined) this.#committed.set(index, text);
    if (firstSeen === undefined || firstSeen === text) return undefined;
    return `${server} has read ${text} from its snapshot, not ${firstSeen}`;
  }

  #checkLatest(server: ServerId, context: ServerContext, indexes: readonly number[]) {
    const { log, snapshot, configuration } = context;
    const latestIndex = indexes.at(-1);
    let expected = snapshot.configuration;
    if (latestIndex === undefined)
      this.sometimes['a server used the configuration of its snapshot']++;
    else expected = decodeConfiguration(latestIndex, log.entryAt(latestIndex)!.bytes);
    const source = latestIndex === undefined ? 'of its snapshot' : 'at the end of its log';
    if (configurationText(configuration) !== configurationText(expected)) {
      return `${server} uses the configuration of entry ${configuration.index}, not that ${source}`;
    }
    return this.#checkCommitted(server, context);
  }
}

/** Updates the indexes of configuration entries for a write. Returns whether they changed. */
function updateIndexes(indexes: number[], { base, entries }: Persist): boolean {
  const countBefore = indexes.length;
  if (base !== undefined) indexes.length = 0;
  const first = entries[0]?.index ?? Number.POSITIVE_INFINITY;
  while (indexes.length > 0 && indexes.at(-1)! >= first) indexes.pop();
  const isTruncated = indexes.length < countBefore;
  const remainingCount = indexes.length;
  for (const { kind, index } of entries) if (kind === 'configuration') indexes.push(index);
  return isTruncated || indexes.length > remainingCount;
}

/**
 * Formats all fields of a configuration, for comparison. `encodeConfiguration` is not used, because
 * it omits some fields for compatibility and could thus hide a field that was wrongly lost.
 */
function configurationText(configuration: Configuration): string {
  const fields = Object.entries(configuration).filter(([name]) => name !== 'voters');
  return JSON.stringify(fields.sort(([a], [b]) => (a < b ? -1 : 1)));
}
