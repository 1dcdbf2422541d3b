/** The leader scans the ledger of rate limits, and proposes to remove the expired records. */
import type { LeaderContext } from '../../../../actors/applying/leaderContext.js';
import type { Cancel } from '../../../../actors/time/clock.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import type { RateRecord } from '../../model/state/rateLedger.js';
import type { SystemCommand } from '../../model/systemCommand.js';

const scanIntervalMs = 10_000;
const [batchLength, batchIntervalMs] = [1_000, 20];

export class RateExpiry {
  readonly #leaderContext: LeaderContext<SystemCommand>;
  readonly #getStore: () => InstanceStore;
  #cancel: Cancel | undefined;

  constructor(leaderContext: LeaderContext<SystemCommand>, getStore: () => InstanceStore) {
    this.#leaderContext = leaderContext;
    this.#getStore = getStore;
    this.reconcile();
  }

  reconcile(): void {
    if (this.#cancel !== undefined || this.#getStore().rates.records.size === 0) return;
    this.#cancel = this.#leaderContext.clock.schedule(scanIntervalMs, () =>
      this.#scan(this.#getStore().rates.records.values()),
    );
  }

  stop(): void {
    this.#cancel?.();
  }

  #scan(records: Iterator<RateRecord, undefined>): void {
    const { clock } = this.#leaderContext;
    const [batch, nowMs] = [[] as RateRecord[], clock.wallMs()];
    for (let next = records.next(); !next.done; next = records.next())
      if (batch.push(next.value) === batchLength) break;
    const hasMore = batch.length === batchLength;
    this.#cancel = hasMore ? clock.schedule(batchIntervalMs, () => this.#scan(records)) : undefined;
    this.reconcile();
    const buckets = batch.filter((it) => it.keptUntilMs <= nowMs).map((it) => it.bucket);
    if (buckets.length > 0) this.#leaderContext.propose({ kind: 'expireRates', buckets });
  }
}
