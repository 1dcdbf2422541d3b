/** One copy of the instances, real or speculative. It chooses the semantics for each entry. */
import { newestSemantics } from '../model/semanticsVersions.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import type { ViewsOptions } from '../reads/instanceViews.js';
import { MachineCode } from '../step/machineCode.js';
import { Entries, type Implementation } from './applying/entries.js';
import { EntryContext } from './applying/entryContext.js';
import { createParts, currentSemantics } from './applying/semantics.js';
import type { Upgrader } from './applying/upgrader.js';
import { type DigestChecks, legacy } from './legacy/legacy.js';

export class Replica {
  readonly context: EntryContext;
  readonly #current: Implementation;
  readonly #earlier: (semanticsLevel: number) => Implementation;

  constructor(options: ViewsOptions, digests?: DigestChecks) {
    const context = (this.context = new EntryContext(options));
    const code = new MachineCode(context);
    this.#current = { code, entries: new Entries(createParts(currentSemantics, context)) };
    this.#earlier = legacy.implementationsFor(context, digests);
    this.chooseSemantics();
  }

  get upgrader(): Upgrader {
    return this.#implementationFor(this.context.store).entries.parts.upgrader;
  }

  /** See `MessageDelivery.flushPauseMs`. */
  get flushPauseMs(): number {
    return this.#implementationFor(this.context.store).entries.parts.messages.flushPauseMs;
  }

  /** Returns the bookkeeping for the next entry. */
  chooseSemantics(): Entries {
    const { code, entries } = this.#implementationFor(this.context.store);
    this.context.code = code;
    return entries;
  }

  install(store: InstanceStore): void {
    this.context.code = this.#implementationFor(store).code;
    this.context.install(store);
  }

  #implementationFor({ semanticsLevel }: InstanceStore): Implementation {
    return semanticsLevel >= newestSemantics ? this.#current : this.#earlier(semanticsLevel);
  }
}
