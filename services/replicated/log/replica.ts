/** One copy of the instances, real or speculative. It chooses the semantics for each entry. */
import { supports } from '../../../actors/capabilities.js';
import { newestSemantics } from '../model/semanticsVersions.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import type { ViewsOptions } from '../reads/instanceViews.js';
import { MachineCode } from '../step/machineCode.js';
import { Entries } from './applying/entries.js';
import { EntryContext } from './applying/entryContext.js';
import { createParts, currentSemantics, type Semantics } from './applying/semantics.js';
import type { Upgrader } from './applying/upgrader.js';
import type { DigestChecks } from './legacy/divergenceDetection.js';
import { LegacyCode, Level9Code } from './legacy/legacyCode.js';
import { LegacyEntries } from './legacy/legacyEntries.js';
import { level7Semantics } from './legacy/level7Semantics.js';
import { level8Semantics } from './legacy/level8Semantics.js';
import { level9Semantics } from './legacy/level9Semantics.js';

interface Implementation {
  readonly code: MachineCode;
  readonly entries: Entries;
}

export class Replica {
  readonly context: EntryContext;
  readonly #current: Implementation;
  readonly #level9: Implementation;
  readonly #level8: Implementation;
  readonly #level7: Implementation;
  readonly #legacy: Implementation;

  constructor(options: ViewsOptions, digests?: DigestChecks) {
    const context = (this.context = new EntryContext(options));
    const code = new MachineCode(context);
    this.#current = { code, entries: new Entries(createParts(currentSemantics, context)) };
    const earlierCode = new Level9Code(context);
    const earlier = (semantics: Semantics): Implementation => ({
      code: earlierCode,
      entries: new Entries(createParts(semantics, context)),
    });
    this.#level9 = earlier(level9Semantics);
    this.#level8 = earlier(level8Semantics);
    this.#level7 = earlier(level7Semantics);
    this.#legacy = { code: new LegacyCode(context), entries: new LegacyEntries(context, digests) };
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
    if (semanticsLevel >= newestSemantics) return this.#current;
    if (supports(semanticsLevel, 'keptMessages')) return this.#level9;
    if (supports(semanticsLevel, 'inboxes')) return this.#level8;
    return supports(semanticsLevel, 'rejectionReasons') ? this.#level7 : this.#legacy;
  }
}
