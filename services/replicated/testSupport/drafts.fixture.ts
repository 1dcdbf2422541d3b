/** Runs one instance through its drafts, without a cluster. Only JSON is kept between steps. */
import type { AnyStateMachine, EventObject } from 'xstate';
import { supports } from '../../../actors/capabilities.js';
import { demand } from '../../../testSupport/runs/programChecks.js';
import { stepSemanticsOf } from '../log/stepSemanticsOf.js';
import { pack } from '../model/packing/pack.js';
import { withErrors } from '../model/packing/packExtensions.js';
import { parseState, resolveSnapshot } from '../model/packing/packedState.js';
import { withErrorClasses } from '../model/packing/storedErrors.js';
import { newestSemantics } from '../model/semanticsVersions.js';
import type { Activity, Timer } from '../model/state/instance.js';
import type { ComputedDraft, DraftBase } from '../model/stepResult.js';
import { activityDelivery, type Delivery } from '../model/stepResult.js';
import { HostedMachine } from '../step/evaluation/hostedMachine.js';
import {
  beginDraft,
  type DraftOptions,
  removeTimer,
  stepDraft,
} from '../step/evaluation/instanceDraft.js';
import { LazySteps } from '../step/evaluation/lazySteps.js';
import type { Migrate, VersionCode } from '../step/machineVersions.js';
import { LazyComparison, lazyLaw } from './lazyEqualsEager.fixture.js';

export function versionCodeOf(
  machine: AnyStateMachine,
  version = 1,
  migrate?: Migrate,
): VersionCode {
  const options = { input: () => ({ path: '' }), traps: undefined, effects: 'leader' } as const;
  const machines = new Map([['m', new HostedMachine({ name: 'm', machine, ...options })]]);
  return { finalKeptMs: () => 0, stepTimeoutMs: 500, version, machines, migrate, traps: undefined };
}

export class DraftedInstance {
  versionCode: VersionCode;
  rules: number;
  nowMs = 1_000;
  stored!: DraftBase;
  /** The draft of the latest step. */
  draft!: ComputedDraft;
  #lastNumber = 0;
  #stepCount = 0;

  constructor(versionCode: VersionCode, level = newestSemantics) {
    this.versionCode = versionCode;
    this.rules = level;
    this.store(beginDraft(versionCode, 'm/k', undefined, this.options()));
  }

  get snapshot() {
    const { original } = this.versionCode.machines.get('m')!.chart;
    return resolveSnapshot(original, parseState(this.stored.text));
  }

  get nextTimer(): Timer | undefined {
    return this.stored.timers.toSorted((a, b) => a.dueMs - b.dueMs || a.number - b.number)[0];
  }

  options(): DraftOptions {
    const stepContext = { at: this.nowMs, seed: ++this.#stepCount };
    return {
      stepContext,

      semantics: stepSemanticsOf(this.rules),
      finalKeptMs: () => 1e9,
      lastNumber: this.#lastNumber,
    };
  }

  store(draft: ComputedDraft): ComputedDraft {
    const { address, text, timers, activities, release } = draft;
    this.stored = JSON.parse(JSON.stringify({ address, text, timers, activities, release }));
    this.#lastNumber = draft.lastNumber;
    this.draft = draft;
    return draft;
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- allows any payload
  send<Event extends EventObject>(event: Event): ComputedDraft {
    return this.deliver({ event: pack(event, 'event') });
  }

  /** Runs the step both lazily and eagerly. */
  deliver(delivery: Delivery, base = this.stored): ComputedDraft {
    const options = { ...this.options(), lazySteps: new LazySteps() };
    const comparison = new LazyComparison();
    try {
      return this.store(stepDraft(this.versionCode, base, delivery, options));
    } finally {
      comparison.stop();
      demand(lazyLaw.law, comparison.difference === undefined, () => comparison.difference!);
    }
  }

  fireNextTimer(): ComputedDraft {
    const timer = this.nextTimer!;
    this.nowMs = Math.max(this.nowMs, timer.dueMs);
    const timers = removeTimer(this.stored.timers, timer);
    return this.deliver({ event: timer.event!, to: timer.to }, { ...this.stored, timers });
  }

  report(
    activity: Activity,
    kind: Parameters<typeof activityDelivery>[1],
    value?: unknown,
  ): ComputedDraft {
    const hasEnded = kind === 'done' || kind === 'error';
    const activities = this.stored.activities.filter((other) => !hasEnded || other !== activity);
    const errors = supports(this.rules, 'errorClasses') ? withErrorClasses : withErrors;
    const delivery = activityDelivery(activity, kind, pack(value, 'value', errors));
    return this.deliver(delivery, { ...this.stored, activities });
  }
}
