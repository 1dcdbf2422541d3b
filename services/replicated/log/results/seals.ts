/** Finds the seal that holds the results of an entry. */
import type {
  LogAhead,
  UpcomingCalls,
  UpcomingEntry,
} from '../../../../actors/applying/logAhead.js';
import { CannotApply } from '../../../../actors/applying/stateMachine.js';
import { supports } from '../../../../actors/capabilities.js';
import { storedKindOf } from '../../model/state/commandCodec.js';
import type { InstanceStore } from '../../model/state/instanceStore.js';
import {
  isDecision,
  type ResultsCommand,
  type SlowStepsCommand,
} from '../../model/systemCommand.js';
import { Decisions, type Logged } from './decisions.js';
import { entryKeyOf, haveSameState } from './entryKey.js';
import type { LogHost } from './slowSteps.js';

/** An entry that may run steps, and what the log says about it. */
export interface EntryStatus {
  readonly entry: UpcomingEntry;
  readonly calls: UpcomingCalls<unknown>;
  readonly key: string;
  /** The first seal that covers the entry. It may be uncommitted. */
  readonly seal: Logged<ResultsCommand> | undefined;
  /** The current leader's latest warning of slow steps. */
  readonly warning: Logged<SlowStepsCommand> | undefined;
}

/** The system commands that run none of the machines' code, apart from due timers and upgrades. */
const kindsWithoutSteps = new Set<unknown>([
  'assign',
  'begin',
  'heartbeat',
  'check',
  'claim',
  'delivered',
  'stable',
]);
const noCalls: UpcomingCalls<unknown> = { commands: [] };

/** Returns the calls that an entry is expected to make to the state machine. */
export function callsAt(log: LogAhead<unknown>, index: number): UpcomingCalls<unknown> {
  const calls = log.callsAt(index);
  return calls.isRejected === true ? noCalls : calls;
}

/** Whether an entry may run a step, and so needs a seal. */
export function mayStep(
  store: InstanceStore,
  { stampMs }: UpcomingEntry,
  calls: UpcomingCalls<unknown>,
): boolean {
  return calls.commands.some((command) => {
    const kind = storedKindOf(command);
    if (isDecision({ kind })) return false;
    if (store.hasDueTimer(stampMs) || store.upgradedFrom > 0) return true;
    // Another group may send it while a server of release 0.5.0 still awaits its seal.
    if (kind === 'linkWait') return !supports(store.semanticsLevel, 'instanceLinks');
    return command !== undefined && !kindsWithoutSteps.has(kind);
  });
}

export class Seals {
  readonly decisions: Decisions<ResultsCommand | SlowStepsCommand>;
  readonly #host: LogHost;

  constructor(host: LogHost) {
    this.#host = host;
    this.decisions = new Decisions(host.log, ['results', 'slowSteps']);
  }

  /** Looks up the next entry. Throws if a seal has assumed another state than this server has. */
  statusOf(index: number): EntryStatus | 'hasNoSteps' | 'mustReadOn' {
    const { log, rewriteHistoryBeforeMs } = this.#host;
    const store = this.#host.getStore();
    const [entry, calls] = [log.entryAt(index)!, callsAt(log, index)];
    const isChecked = entry.stampMs >= rewriteHistoryBeforeMs;
    const decisions = this.decisions.on(index, isChecked);
    if (decisions === undefined) return 'mustReadOn';
    const needsSeal = mayStep(store, entry, calls);
    if (!needsSeal && decisions.length === 0) return 'hasNoSteps';
    const key = entryKeyOf(store, entry, calls);
    let warning: EntryStatus['warning'];
    for (const logged of decisions) {
      const { command } = logged;
      if (command.kind === 'slowSteps') {
        if (logged.term === log.term()) warning = logged as Logged<SlowStepsCommand>;
        continue;
      }
      const [sealedKey] = command.entries[index - command.index]!;
      if (isChecked && command.index === index && !haveSameState(key, sealedKey))
        throw this.#divergenceAt(index);
      if (needsSeal && sealedKey === key)
        return { entry, calls, key, seal: logged as Logged<ResultsCommand>, warning };
    }
    return needsSeal ? { entry, calls, key, seal: undefined, warning } : 'hasNoSteps';
  }

  #divergenceAt(index: number): CannotApply {
    return new CannotApply(
      'RAFT_DIVERGED',
      `this server has another state before entry ${index} than its leader had. The causes are ` +
        'edited machines that have replayed entries of an earlier release, a skipped entry that ' +
        'had a result, a wrapper that changes commands, or a bug in raftchart. Restart with the ' +
        'previous code, or accept changed states by restarting all servers with the option ' +
        `rewriteHistoryBeforeMs: ${Math.floor(this.#host.log.clock.wallMs()) + 1}. ` +
        'Do not delete any data folder',
    );
  }
}
