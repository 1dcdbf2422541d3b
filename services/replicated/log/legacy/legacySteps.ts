/** The steps of earlier feature levels. Below level 6, every server evaluates them. */

import type { EventObject } from 'xstate';
import { supports } from '../../../../actors/capabilities.js';
import { copyJson, pack, unpack } from '../../model/packing/pack.js';
import { withErrors } from '../../model/packing/packExtensions.js';
import { actorSystemSemantics } from '../../model/semanticsVersions.js';
import { largeStateLengthMin, withLargeMark } from '../../model/state/instance.js';
import { rankedKeyOf } from '../../model/state/invocationKey.js';
import type { Delivery, StepBase, StepResult } from '../../model/stepResult.js';
import { inSandbox } from '../../sandbox/sandbox.js';
import type { StepContext } from '../../sandbox/stepContext.js';
import { matchByNames } from '../../step/adapting/matchWork.js';
import type { UpgradeSemantics } from '../../step/adapting/upgradeRules.js';
import type { HostedMachine } from '../../step/evaluation/hostedMachine.js';
import { cancelTimer } from '../../step/evaluation/instanceDraft.js';
import {
  currentSteps,
  type MachineRunner,
  type StepSemantics,
} from '../../step/evaluation/stepSemantics.js';
import { migrationsFrom, placeholdersWith, prepareMigration } from '../../step/machineVersions.js';
import { needsActorSystem } from '../../step/validation/validateMachine.js';
import { DeterminismCheck, stepKindOf } from './determinismCheck.js';
import { legacyMatcher, level8Matcher } from './legacyMatcher.js';
import { legacyUpgradeRules } from './legacyUpgradeRules.js';
import {
  areTrapsEnabled,
  enterLocalTime,
  enterTraps,
  enterUtc,
  NotDeterministic,
} from './nondeterminismGuards.js';
import { olderServerReason, SingleActorStepper } from './singleActorStepper.js';

/**
 * The steps at feature level 9, where the key of an invocation depends on its log time, and a state
 * keeps no shared objects, classes of errors or outputs of activities.
 */
export const level9Steps: UpgradeSemantics = {
  ...currentSteps,
  countsInvocations: false,
  keepsValues: false,
  refusesGuesses: false,
  upgradeRulesOf: legacyUpgradeRules(matchByNames),
  identify: (address, number, atMs) => ({ number, uid: rankedKeyOf(address, number, atMs) }),
};

/** The steps at feature level 8, where a deploy runs no entry actions. */
export const level8Steps: UpgradeSemantics = {
  ...level9Steps,
  entersStates: false,
  upgradeRulesOf: legacyUpgradeRules(level8Matcher),
};

/** The steps at feature levels 6 and 7, where the first claim makes the idempotency key. */
export const level7Steps: StepSemantics = {
  ...level8Steps,
  recordsWork: false,
  mayBeLazy: false,
  identify: (_, number) => ({ number }),
};

export function legacySteps(semanticsLevel: number): StepSemantics {
  const runners = new WeakMap<HostedMachine, MachineRunner>();
  const steps: { -readonly [Part in keyof UpgradeSemantics]: UpgradeSemantics[Part] } = {
    ...level7Steps,
    upgradeRulesOf: legacyUpgradeRules(level8Matcher, legacyMatcher),
    runnerOf(machine) {
      if (!runners.has(machine)) runners.set(machine, new LegacyRunner(machine, semanticsLevel));
      return runners.get(machine)!;
    },
    enterSandbox: enterUtc,
    migrate: migratorOf(Math.max(semanticsLevel, actorSystemSemantics)),
    migrateForStep: migratorOf(semanticsLevel),
    mark: (json) => withLargeMark(json, largeStateLengthMin),
  };
  if (!supports(semanticsLevel, 'largeStates')) steps.mark = (json) => json;
  if (!supports(semanticsLevel, 'boundedSteps')) {
    steps.copy = (delivery) => delivery;
    steps.digestOf = () => undefined;
  }
  if (!supports(semanticsLevel, 'failedInstances')) {
    steps.assertStorable = () => {};
    steps.addTimer = (timers, timer) => cancelTimer(timers, timer).concat(timer);
  }
  return steps;
}

function migratorOf(semanticsLevel: number): StepSemantics['migrate'] {
  return (versionCode, versioned, context) => {
    const { address } = versioned;
    let { state, from } = versioned;
    for (const link of migrationsFrom(versionCode, from)) {
      if (link !== versionCode && !supports(semanticsLevel, 'chainedMigrations')) continue;
      const isSystem = semanticsLevel >= actorSystemSemantics || state.lastActor !== undefined;
      const extension = isSystem ? placeholdersWith(withErrors) : undefined;
      const migrate = prepareMigration(link, { address, state, from }, extension);
      state = runStep({ context, traps: link.traps, isSystem }, `migrate ${address}`, migrate);
      from = link.version;
    }
    return state;
  };
}

interface StepMode {
  readonly context: StepContext;
  readonly traps: boolean | undefined;
  /** Whether the instance runs as an actor system, as in version 4 of the step semantics. */
  readonly isSystem: boolean;
}

function runStep<T>({ context, traps, isSystem }: StepMode, salt: string, run: () => T): T {
  if (isSystem || !areTrapsEnabled(traps, context.isSimulated))
    return inSandbox(context, salt, run, isSystem ? enterUtc : enterLocalTime);
  try {
    return inSandbox(context, salt, run, enterTraps);
  } catch (error) {
    if (error instanceof NotDeterministic) error.message += `, while ${olderServerReason}`;
    throw error;
  }
}

function checksDeterminism({ context, traps, isSystem }: StepMode): boolean {
  return isSystem ? traps !== false : areTrapsEnabled(traps, context.isSimulated);
}

class LegacyRunner implements MachineRunner {
  readonly #machine: HostedMachine;
  readonly #check = new DeterminismCheck();
  /** Older servers cannot host a machine with children, so that is an actor system in any log. */
  readonly #isSystem: boolean;
  #stepper: SingleActorStepper | undefined;

  constructor(machine: HostedMachine, semanticsLevel: number) {
    this.#machine = machine;
    this.#isSystem =
      semanticsLevel >= actorSystemSemantics || needsActorSystem(machine.chart.original);
  }

  begin(key: string, context: StepContext, input?: { readonly value: unknown }): StepResult {
    const machine = this.#machine;
    const mode = { context, traps: machine.traps, isSystem: this.#isSystem };
    const stepper = this.#stepperFor(mode);
    const beginWith = (given: typeof input) => () =>
      runStep(mode, `${machine.name}/begin ${key}`, () => {
        const value = given === undefined ? machine.inputFor(key) : given.value;
        return (stepper ?? machine.createSystem(key)).begin(value);
      });
    if (!checksDeterminism(mode)) return beginWith(input)();
    return this.#check.run(`${mode.isSystem}`, beginWith(input), () =>
      beginWith(input && (unpack(copyJson(pack(input, 'input')), 'input') as typeof input)),
    );
  }

  deliver(base: StepBase, delivery: Delivery, context: StepContext): StepResult {
    const machine = this.#machine;
    const isSystem = this.#isSystem || base.state.lastActor !== undefined;
    const mode = { context, traps: machine.traps, isSystem };
    const stepper = this.#stepperFor(mode);
    const stepOf = (from: StepBase, sent: Delivery) => () =>
      runStep(mode, `${machine.name}/${base.key}`, () =>
        stepper === undefined
          ? machine.createSystem(base.key).deliver(from, sent)
          : stepper.deliver(from, unpack(sent.event, 'event') as EventObject),
      );
    const step = stepOf(base, delivery);
    if (!checksDeterminism(mode)) return step();
    const repeat = () => stepOf(copyJson(base), copyJson(delivery));
    return this.#check.run(stepKindOf(base, delivery, isSystem), step, repeat);
  }

  /** Creating the stepper runs the machine, which must not draw the step's random numbers. */
  #stepperFor({ context, isSystem }: StepMode): SingleActorStepper | undefined {
    if (isSystem) return undefined;
    const { name, chart } = this.#machine;
    return (this.#stepper ??= inSandbox(
      context,
      name,
      () => new SingleActorStepper(chart.machine),
    ));
  }
}
