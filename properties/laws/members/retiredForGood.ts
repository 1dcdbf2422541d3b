/** Removal is permanent. */
import type { Step } from '../../../actors/serverActor.js';
import type { Configuration } from '../../../machines/configuration.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

/**
 * An id names one store forever. Once a removal is committed, every later configuration excludes
 * the id and lists it as retired. Otherwise a late response from the old server could be mistaken
 * for one from the new server.
 */
export const retiredForGood: Law = {
  name: 'Retired for Good',
  sentence: 'The id of a removed server never becomes a member again.',
  watch: () => new RetiredWatch(),
};

class RetiredWatch implements Watch {
  readonly sometimes = { 'a server was removed for good': 0 };
  /** The retired ids in the latest committed configuration, which is at `#index`. */
  #retired: readonly ServerId[] = [];
  #index = 0;
  /** The configuration that was checked last. */
  #lastChecked: Configuration | undefined;

  step(server: ServerId, { after }: Step): string | undefined {
    const { configuration: config, commitIndex } = after.context;
    if (config === this.#lastChecked || config.index <= this.#index || commitIndex < config.index)
      return undefined;
    this.#lastChecked = config;
    const present = [...config.members, ...config.outgoing].map(({ id }) => id);
    const returned = this.#retired.find((id) => present.includes(id));
    if (returned !== undefined)
      return `${returned} was removed, and is a member again at ${config.index}`;
    const forgotten = this.#retired.find((id) => !config.retired.includes(id));
    if (forgotten !== undefined) {
      return `${server} does not know at ${config.index} that ${forgotten} was removed`;
    }
    if (config.retired.length > this.#retired.length)
      this.sometimes['a server was removed for good']++;
    this.#retired = config.retired;
    this.#index = config.index;
    return undefined;
  }
}
