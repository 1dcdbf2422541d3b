/** This server's code for the version of the machines that its log uses. */

import { supports } from '../../../actors/capabilities.js';
import { floorAt } from '../model/logTimeFloor.js';
import type { Packed } from '../model/packing/pack.js';
import { parseState } from '../model/packing/packedState.js';
import { Rejection } from '../model/rejection.js';
import {
  type Activity,
  type Checkpoint,
  type Instance,
  parseAddress,
} from '../model/state/instance.js';
import type { InstanceStore } from '../model/state/instanceStore.js';
import type { Draft } from '../model/stepResult.js';
import { inSandbox } from '../sandbox/sandbox.js';
import type { StepContext } from '../sandbox/stepContext.js';
import { convertsPayloads, PayloadConverter } from './adapting/convertPayloads.js';
import { ConversionCheck } from './adapting/droppedConversions.js';
import { beginDraft, type DraftOptions, stepDraft } from './evaluation/instanceDraft.js';
import { LazySteps } from './evaluation/lazySteps.js';
import { currentSteps, type StepSemantics } from './evaluation/stepSemantics.js';
import { type CodeVersions, publicNameOf, type VersionCode } from './machineVersions.js';
import type { MachineStep, Step } from './stepRunner.js';
import { eventSchemaOf, parse, parseEvent, schemasOf } from './validation/schemas.js';
import { beginWithKey, missingRejection } from './workflows.js';

export interface CodeHost extends Pick<StepContext, 'onTransitions'> {
  readonly codeVersions: CodeVersions;
  readonly isSimulated: boolean;
  readonly store: InstanceStore;
  readonly logTimeMs: number;
  readonly isInEntry: boolean;
  readonly isEvaluating: boolean;
}

export class MachineCode {
  protected readonly host: CodeHost;
  readonly #lazySteps = new LazySteps();

  constructor(host: CodeHost) {
    this.host = host;
  }

  /** Runs a machine. A server that has the step's logged result does not call this. */
  readonly compute = (step: MachineStep): Draft => {
    if (step.isImplicit) this.assertCreatable(step.address);
    const { base, delivery, input, seed, lastNumber } = this.#withCheckedPayload(
      this.withCurrentPayload(step),
    );
    const options = this.draftOptions(seed, lastNumber);
    const [versionCode, { address }] = [this.versionCode(), base];
    if (delivery !== undefined) return stepDraft(versionCode, base, delivery, options);
    const { machine, key } = parseAddress(address);
    this.assertNewKey(key, step.origin);
    if (!step.isImplicit || input !== undefined || !this.observesInput(machine))
      return beginDraft(versionCode, address, input, options, step.origin);
    return beginWithKey(
      key,
      (value) => beginDraft(versionCode, address, { value }, options),
      () => missingRejection(address, publicNameOf(versionCode, machine), 'needsInput'),
    );
  };

  /**
   * Checks the event of a message that is about to be stored. Returns the JSON of its schema's
   * output, or null if it has no schema. Call it in a step.
   */
  acceptEvent(step: Step, from: number | undefined): string | null {
    const { address, event } = step;
    const base = { address, text: '{}', timers: [], activities: [], release: from ?? 1 };
    const delivery = { event, from, needsCheck: true };
    const current = this.withCurrentPayload({ ...step, base, delivery, input: undefined });
    const checked = this.#withCheckedPayload(current);
    return checked === current ? null : JSON.stringify(checked.delivery!.event);
  }

  /** Replaces an input, or an event from outside the instance, with the output of its schema. */
  #withCheckedPayload(step: MachineStep): MachineStep {
    const { address, delivery, input, seed } = step;
    const versionCode = this.versionCode();
    if (!versionCode.hasSchemas || !supports(this.host.store.semanticsLevel, 'schemas'))
      return step;
    const { machine, key } = parseAddress(address);
    const hosted = versionCode.machines.get(machine);
    // A finished instance may outlive its machine.
    if (hosted === undefined) return step;
    const schemas = schemasOf(hosted.chart.original);
    const run = <T>(check: () => T): T => inSandbox(this.stepContext(seed), address, check);
    if (delivery === undefined) {
      if (schemas.input === undefined) return step;
      const given = (): unknown => (input === undefined ? hosted.inputFor(key) : input.value);
      const value = run(() => parse(schemas.input!, given(), 'the input'));
      return { ...step, input: { value, from: versionCode.version } };
    }
    const isFromOutside = delivery.needsCheck ?? delivery.call !== undefined;
    const schema = isFromOutside ? eventSchemaOf(schemas, delivery.event) : undefined;
    if (schema === undefined) return step;
    const event = run(() => parseEvent(schema, delivery.event));
    return { ...step, delivery: { ...delivery, event } };
  }

  /** Only earlier semantics start a log at the version of its first command's sender. */
  versionCode(_senderVersion?: number): VersionCode {
    return this.host.codeVersions.codeFor(this.host.store.machinesVersion);
  }

  /** Whether a read shows migrated states. No result of an entry may depend on a server's code. */
  get migratesReads(): boolean {
    return !this.host.isInEntry && this.versionCode().version === this.host.store.machinesVersion;
  }

  /** Whether a reader can be given a state that awaits its migration. */
  get showsStoredStates(): boolean {
    return true;
  }

  /** Whether a step's result may end its batch; see `asLastStep`. */
  get mayEndBatches(): boolean {
    return true;
  }

  get semantics(): StepSemantics {
    return currentSteps;
  }

  stepContext(seed: number): StepContext {
    const { logTimeMs: at, isSimulated, onTransitions, store } = this.host;
    const tokenFloor = supports(store.semanticsLevel, 'timedTokens') ? floorAt(at) : 0;
    const refusesAsyncGuards = supports(store.semanticsLevel, 'refusedMistakes');
    const [checksDelays, { runsOnce }] = [supports(store.semanticsLevel, 'checkedDelays'), this];
    return {
      at,
      seed,
      tokenFloor,
      checksDelays,
      refusesAsyncGuards,
      isSimulated,
      runsOnce,
      onTransitions,
    };
  }

  draftOptions(seed: number, lastNumber: number): DraftOptions {
    const { finalKeptMs, semantics } = this;
    const stepContext = this.stepContext(seed);
    return {
      stepContext,

      semantics,
      finalKeptMs,
      lastNumber,
      lazySteps: this.#lazySteps,
    };
  }

  /** Converts what an attempt saves whose claim names an earlier version. Call it in a step. */
  convertCheckpoint(
    { address, text }: Instance,
    { claim, actor }: Activity,
    value: Packed,
    seed: number,
  ): Checkpoint {
    const [versionCode, from] = [this.versionCode(), claim!.release!];
    new ConversionCheck(this.host.store.charts, versionCode, address).actor('checkpoint', from);
    const child = parseState(text).actors?.find(({ number }) => number === actor);
    return new PayloadConverter(versionCode, address, this.stepContext(seed)).checkpoint(
      value,
      from,
      child,
    );
  }

  /** Throws unless an event or a message may create this instance. */
  protected assertCreatable(address: string): void {
    const [versionCode, { machine }] = [this.versionCode(), parseAddress(address)];
    const cause = versionCode.explicitMachines?.get(machine);
    if (cause !== undefined)
      throw missingRejection(address, publicNameOf(versionCode, machine), cause);
  }

  /**
   * Other systems, such as the database of a feed's reader, may be unable to store a control
   * character. A child's generated key ends with `origin`, and inherits its parent's characters.
   */
  protected assertNewKey(key: string, origin: string | undefined): void {
    if (!/\p{Cc}/u.test(key) || (origin !== undefined && key.endsWith(origin))) return;
    const remedy = 'encode it, for example with encodeURIComponent';
    throw new Rejection('invalid', `a new key must not have a control character; ${remedy}`);
  }

  protected observesInput(machine: string): boolean {
    return this.versionCode().observedMachines?.has(machine) === true;
  }

  protected withCurrentPayload(step: MachineStep): MachineStep {
    const { base, delivery, input, seed } = step;
    const [versionCode, from] = [this.versionCode(), (delivery ?? input)?.from];
    const { charts } = this.host.store;
    if (from === undefined || from >= versionCode.version) return step;
    if (charts?.hasConversions) {
      const check = new ConversionCheck(charts, versionCode, base.address);
      if (delivery === undefined) check.startInput(from);
      else check.event(delivery.event, from);
    }
    if (!convertsPayloads(versionCode, from)) return step;
    const converter = new PayloadConverter(versionCode, base.address, this.stepContext(seed));
    if (delivery === undefined)
      return {
        ...step,
        input: { value: converter.startInput(input!.value, from), from: versionCode.version },
      };
    const receiver = () => parseState(base.text).actors?.find((it) => it.number === delivery.to);
    return {
      ...step,
      delivery: { ...delivery, event: converter.event(delivery.event, from, receiver) },
    };
  }

  protected get runsOnce(): boolean {
    return this.host.isEvaluating || !this.host.isInEntry;
  }

  protected get finalKeptMs(): VersionCode['finalKeptMs'] {
    return this.versionCode().finalKeptMs;
  }
}
