/** Below feature level 6, every server runs the machines, and needs the log's exact version. */

import { supports } from '../../../../actors/capabilities.js';
import { replyType } from '../../../../machines/xstate/replicatedParts.js';
import { parseAddress } from '../../model/state/instance.js';
import { level7MissingMessage } from '../../model/state/instanceCommand.js';
import type { StepResult } from '../../model/stepResult.js';
import type { DraftOptions } from '../../step/evaluation/instanceDraft.js';
import type { StepSemantics } from '../../step/evaluation/stepSemantics.js';
import { MachineCode } from '../../step/machineCode.js';
import type { VersionCode } from '../../step/machineVersions.js';
import { isMessageEvent } from '../../step/messages/encodeMessage.js';
import { isExtended } from '../../step/messages/links.js';
import { Backpressure, type MachineStep } from '../../step/stepRunner.js';
import { stepSemanticsOf } from '../stepSemanticsOf.js';

/** Below feature level 10, an event creates a workflow too, and a key may have any characters. */
export class Level9Code extends MachineCode {
  protected override assertCreatable(address: string): void {
    if (this.hasCreateFalse(address)) super.assertCreatable(address);
  }

  protected override assertNewKey(): void {}

  protected override observesInput(): boolean {
    return false;
  }

  protected hasCreateFalse(address: string): boolean {
    return this.versionCode().explicitMachines?.get(parseAddress(address).machine) === 'option';
  }

  override get semantics(): StepSemantics {
    return stepSemanticsOf(this.host.store.semanticsLevel);
  }
}

export class LegacyCode extends Level9Code {
  /** Throws `CannotApply` if this server lacks the version. */
  override versionCode(senderVersion = this.host.codeVersions.newest.version): VersionCode {
    const { store, codeVersions } = this.host;
    return store.logsResults
      ? super.versionCode()
      : codeVersions.get(store.machinesVersion || senderVersion);
  }

  override get mayEndBatches(): boolean {
    return supports(this.host.store.semanticsLevel, 'shortBatches');
  }

  override get migratesReads(): boolean {
    return !this.host.store.logsResults || super.migratesReads;
  }

  override get showsStoredStates(): boolean {
    return this.host.store.logsResults;
  }

  override draftOptions(seed: number, lastNumber: number): DraftOptions {
    return Object.assign(super.draftOptions(seed, lastNumber), { assertSupported });
  }

  /** An id would remember the reason `missing`, and a message would return with another one. */
  protected override assertCreatable(address: string): void {
    if (this.hasCreateFalse(address)) throw new Backpressure(level7MissingMessage('create: false'));
  }

  protected override withCurrentPayload(step: MachineStep): MachineStep {
    return this.host.store.logsResults ? super.withCurrentPayload(step) : step;
  }

  protected override get runsOnce(): boolean {
    return this.host.store.logsResults && super.runsOnce;
  }

  protected override get finalKeptMs(): VersionCode['finalKeptMs'] {
    const { store, codeVersions } = this.host;
    return supports(store.semanticsLevel, 'versionedOptions')
      ? super.finalKeptMs
      : codeVersions.newest.finalKeptMs;
  }
}

/** Makes a step wait if a server of an earlier release would misread its result. */
function assertSupported({ emitted, replyJson }: StepResult): void {
  // Below feature level 4, a reply is among the emitted events.
  if (replyJson !== undefined || emitted.some(({ type }) => type === replyType))
    throw new Backpressure(level7MissingMessage('reply()'));
  const message = emitted.filter(isMessageEvent).find(isExtended);
  if (message === undefined) return;
  const feature = message.link === undefined ? 'create: false' : 'instance()';
  throw new Backpressure(level7MissingMessage(feature));
}
