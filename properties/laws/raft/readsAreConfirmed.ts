/**
 * A leader serves a read only after a majority has acknowledged a message sent after the read
 * arrived, which rules out a newer leader (§8, thesis §6.4). Alternatively it holds a lease, which
 * counts from the sending of a message and ends with a TimeoutNow (thesis §6.4.1). The read index
 * must cover everything that was committed when the read arrived. The check uses the messages
 * themselves, not the leader's round numbers.
 */
import type { Step } from '../../../actors/serverActor.js';
import type { ServerContext, ServerEvent } from '../../../machines/context.js';
import type { Effect } from '../../../machines/effects.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const readsAreConfirmed: Law = {
  name: 'Confirmed Reads',
  sentence:
    'A leader serves a read under a lease, or after a majority acknowledges a later message.',
  watch: () => new ConfirmedReadsWatch(),
};

/** A message from a leader: its term, and its send time on the leader's clock, in ms. */
interface Heard {
  readonly term: number;
  readonly sentMs: number;
}

/** A read that waits to be confirmed. */
interface Asked {
  readonly atMs: number;
  /** The cluster's commit index and latest leader term when the read arrived. */
  readonly committed: number;
  readonly electedTerm: number;
}

/** What one leader has sent and received in one term. */
class Office {
  readonly term: number;
  /** For each follower, the send time of the latest message that it has acknowledged. */
  readonly answered = new Map<ServerId, number>();
  readonly reads = new Map<number, Asked>();
  hasToldToStand = false;
  hasGivenUpTransfer = false;

  constructor(term: number) {
    this.term = term;
  }
}

const ended = 'by a lease after it sent TimeoutNow';

class ConfirmedReadsWatch implements Watch {
  readonly sometimes = {
    'a read was confirmed while a snapshot was sent': 0,
    'a read came when a transfer had been given up, where leases hold': 0,
  };
  readonly #offices = new Map<ServerId, Office>();
  /** The latest message that each follower has received from each leader. */
  readonly #heard = new Map<string, Heard>();
  #committed = 0;
  /** The latest term that had a leader. */
  #electedTerm = 0;

  started(server: ServerId): undefined {
    this.#offices.delete(server);
  }

  step(server: ServerId, { event, before, after, effects }: Step): string | undefined {
    const { context } = after;
    this.#committed = Math.max(this.#committed, context.commitIndex);
    if (event !== undefined) this.#hears(server, event, context);
    if (context.leadership === undefined) return undefined;
    this.#electedTerm = Math.max(this.#electedTerm, context.currentTerm);
    const office = this.#officeOf(server, context.currentTerm);
    if (event?.type === 'ReadRequest') this.#asks(office, event.batch, event.atMs, context);
    const hadTransfer = before?.context.leadership?.transfer?.isTold === true;
    if (hadTransfer && context.leadership.transfer === undefined) office.hasGivenUpTransfer = true;
    return this.#says(server, office, event, context, effects);
  }

  #officeOf(server: ServerId, term: number): Office {
    const known = this.#offices.get(server);
    if (known?.term === term) return known;
    const office = new Office(term);
    this.#offices.set(server, office);
    return office;
  }

  #hears(server: ServerId, event: ServerEvent, { currentTerm, leadership }: ServerContext): void {
    switch (event.type) {
      case 'AppendEntriesRequest':
      case 'InstallSnapshotRequest': {
        const { term, from, sentMs } = event;
        const link = `${from} ${server}`;
        const known = this.#heard.get(link);
        if (term !== currentTerm || (known?.term === term && known.sentMs >= sentMs)) return;
        this.#heard.set(link, { term, sentMs });
        return;
      }
      case 'AppendEntriesResponse':
      case 'InstallSnapshotResponse': {
        const heard = this.#heard.get(`${server} ${event.from}`);
        if (event.term !== currentTerm || leadership === undefined || heard?.term !== event.term)
          return;
        const { answered } = this.#officeOf(server, currentTerm);
        // A response cannot acknowledge more than the follower has received.
        const sentMs = Math.min(event.sentMs, heard.sentMs);
        answered.set(event.from, Math.max(answered.get(event.from) ?? 0, sentMs));
        return;
      }
      default:
    }
  }

  #asks(office: Office, batch: number, atMs: number, { settings }: ServerContext): void {
    const committed = this.#committed;
    office.reads.set(batch, { atMs, committed, electedTerm: this.#electedTerm });
    if (settings.leaseReads && office.hasGivenUpTransfer) {
      this.sometimes['a read came when a transfer had been given up, where leases hold']++;
    }
  }

  #says(
    server: ServerId,
    office: Office,
    event: ServerEvent | undefined,
    context: ServerContext,
    effects: readonly Effect[],
  ): string | undefined {
    for (const effect of effects) {
      if (effect.type === 'send' && effect.message.type === 'TimeoutNowRequest')
        office.hasToldToStand = true;
      if (effect.type !== 'confirmReads') continue;
      const flaw = this.#flawOf(office, effect, event?.atMs ?? 0, context);
      if (flaw !== undefined) return `${server} serves a read ${flaw}`;
    }
    return undefined;
  }

  #flawOf(
    office: Office,
    { batch, readIndex }: Extract<Effect, { type: 'confirmReads' }>,
    nowMs: number,
    context: ServerContext,
  ): string | undefined {
    const asked = office.reads.get(batch);
    if (asked === undefined) return 'that was not requested in this term';
    office.reads.delete(batch);
    const { progress } = context.leadership!;
    if (Object.values(progress).some(({ installing }) => installing !== undefined)) {
      this.sometimes['a read was confirmed while a snapshot was sent']++;
    }
    if (asked.electedTerm > office.term) {
      return `although another server was elected in term ${asked.electedTerm} before`;
    }
    if (readIndex < asked.committed) {
      return `from entry ${readIndex}, when ${asked.committed} was committed before`;
    }
    if (isAnswered(office, context, Math.floor(asked.atMs))) return undefined;
    const { leaseReads, electionTimeoutMinMs, clockDriftPercentMax } = context.settings;
    if (!leaseReads) return 'although no majority has acknowledged a later message';
    if (office.hasToldToStand) return ended;
    const leaseMs = electionTimeoutMinMs * (1 - clockDriftPercentMax / 100);
    if (isAnswered(office, context, nowMs - leaseMs)) return undefined;
    return `although no majority has acknowledged a message sent in the last ${leaseMs} ms`;
  }
}

/** Whether a majority of each voter set has acknowledged a message sent at `sinceMs` or later. */
function isAnswered({ answered }: Office, { id, configuration }: ServerContext, sinceMs: number) {
  return configuration.voters.every((half) => {
    const answering = half.filter((one) => one === id || (answered.get(one) ?? -1) >= sinceMs);
    return answering.length > half.length / 2;
  });
}
