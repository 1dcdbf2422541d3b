/** Asks the members of a group which machines they have, on behalf of its leader. */
import type { LogAhead } from '../../../../actors/applying/logAhead.js';
import type { VersionsByServer } from '../../../../actors/versionStatus.js';

/** What a leader has learnt about its members in one term. */
export interface Survey {
  readonly term: number;
  /** Since when the leader holds entries, in monotonic ms. */
  sinceMs: number;
  servers: VersionsByServer | undefined;
  /** When to poll the members again, in monotonic ms. Infinity during a poll. */
  nextPollMs: number;
  handOverCount: number;
}

export const pollMs = 250;

type PolledLog = Pick<LogAhead<unknown>, 'clock' | 'term' | 'pollVersions'>;

export class MemberPoll {
  survey: Survey | undefined;
  readonly #log: PolledLog;
  readonly #onResponses: () => void;

  /** `onResponses` is called when a poll of the current survey ends. */
  constructor(log: PolledLog, onResponses: () => void) {
    this.#log = log;
    this.#onResponses = onResponses;
  }

  /** Returns the survey of this term, and starts a poll if one is due. */
  refresh(): Survey {
    const log = this.#log;
    const [term, nowMs] = [log.term(), log.clock.monotonicMs()];
    if (this.survey?.term !== term)
      this.survey = { term, sinceMs: nowMs, servers: undefined, nextPollMs: 0, handOverCount: 0 };
    const { survey } = this;
    if (nowMs < survey.nextPollMs) return survey;
    survey.nextPollMs = Number.POSITIVE_INFINITY;
    log.pollVersions((servers) => {
      survey.servers = servers;
      survey.nextPollMs = log.clock.monotonicMs() + pollMs;
      if (this.survey === survey) this.#onResponses();
    });
    return survey;
  }
}
