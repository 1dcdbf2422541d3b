/** Keeps one background check (`fitCheck.ts`) of the instances against this server's machines. */

import type { Clock } from '../../../../actors/time/clock.js';
import type { Upgrader } from '../../log/applying/upgrader.js';
import type { Instance } from '../../model/state/instance.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import { type GroupMemory } from '../../model/state/memoryBudget.js';
import {
  baseLayoutOf,
  type ChartSet,
  deployIdOf,
  recordedAt,
  type StoredCharts,
} from '../../model/state/storedCharts.js';
import { BackgroundCheck } from '../../step/adapting/fitCheck.js';
import { oncePerShape } from '../../step/adapting/fittingShapes.js';
import { addGrowth, describeShortage, roomFor } from '../../step/adapting/migrationGrowth.js';
import { chartSetOf } from '../../step/adapting/skeleton.js';
import type { CodeVersions, VersionCode } from '../../step/machineVersions.js';

export interface DeployCheckHost {
  readonly log: { readonly clock: Clock };
  readonly codeVersions: CodeVersions;
  readonly tryInstance: Upgrader['tryInstance'];
  getStore(): InstanceStore;
  getMemory(): GroupMemory | undefined;
}

export class DeployCheck {
  /** The check, and the id of the deploy that it is for. */
  current: { readonly id: string; readonly fit: BackgroundCheck } | undefined;
  /** Why the instances do not fit, as of the latest pass. */
  obstacle: string | undefined;
  /** How many instances did not fit in that pass. */
  unfitCount = 0;
  readonly #host: DeployCheckHost;
  readonly #getCode: () => VersionCode;
  readonly #onPassEnded: () => void;

  /** `getCode` returns the machines to which this server would switch the log. */
  constructor(host: DeployCheckHost, getCode: () => VersionCode, onPassEnded: () => void) {
    this.#host = host;
    this.#getCode = getCode;
    this.#onPassEnded = onPassEnded;
  }

  /** Returns the check for the current store and code, unless the store allows none. */
  fitFor(lacksCode: boolean): BackgroundCheck | undefined {
    const host = this.#host;
    const [store, code] = [host.getStore(), this.#getCode()];
    if (store.isPlaceholder || (lacksCode && store.charts === undefined)) return undefined;
    const id = deployIdOf(chartSetOf(code), store.charts);
    if (this.current?.id === id && this.current.fit.host.store === store) return this.current.fit;
    const fit: BackgroundCheck = new BackgroundCheck({
      clock: host.log.clock,
      store,
      tryInstance: oncePerShape(
        store,
        recordedAt(store.semanticsLevel, chartSetOf(code)),
        (instance) => {
          // An instance that the active charts could not adapt either is no reason to keep those.
          if (lacksCode && instance.failure?.refusedBy !== undefined) return false;
          if (lacksCode && !host.codeVersions.isDevelopment)
            assertLabelled(instance, store.charts!, chartSetOf(code));
          return host.tryInstance(instance, code);
        },
        (growth) => growth && (fit.growth = addGrowth(fit.growth, growth)),
      ),
      shortageOf: (growth) => describeShortage(growth, roomFor(store, host.getMemory())),
      isNeeded: () =>
        this.current?.fit === fit && host.getStore() === store && this.#getCode() === code,
      onPassEnded: () => {
        this.obstacle = fit.refusalOf(code.version)?.replaceAll('\n', ' ');
        this.unfitCount = Object.values(fit.findings().unfit).reduce((sum, n) => sum + n, 0);
        this.#onPassEnded();
      },
    });
    this.current = { id, fit };
    return fit;
  }
}

/**
 * Throws if a deploy edits an active chart that has no labels of actions, since it could not tell
 * which actions and timers are new. A leader with the active code records the labels.
 */
function assertLabelled(instance: Instance, charts: StoredCharts, target: ChartSet): void {
  const chart = charts.hasActiveLayout(instance) ? charts.chartOf(instance) : undefined;
  if (chart === undefined || chart.actions !== undefined) return;
  const next = target.charts.find(({ name }) => name === chart.name);
  if (next === undefined) return;
  if (target.version === charts.version && baseLayoutOf(next.layout) === baseLayoutOf(chart.layout))
    return;
  const remedy = 'start the servers once with unchanged machines, and then deploy';
  throw new Error(`an earlier release of raftchart has stored its chart; ${remedy}`);
}
