/**
 * Performs a handshake with each server before it is added. The log then records its store id from
 * the start, and an unreachable or wrong server never becomes a member.
 */
import { membersLevel } from '../../machines/change.js';
import type { Member } from '../../machines/configuration.js';
import type { ServerId } from '../../machines/entry.js';
import type { Cancel, Clock } from '../time/clock.js';
import type { Newcomer, Transport } from '../transport/transport.js';

/** Timeout for the handshakes, in ms. Shorter than the default request timeout. */
const meetingMs = 3_000;

export interface Meeting {
  readonly transport: Transport;
  readonly clock: Clock;
  /** The addresses given at startup. A transport without handshakes reaches only these. */
  readonly servers: Readonly<Record<ServerId, string>>;
}

/** Calls `done` once: with all joining servers as learners, or with why one cannot be added. */
export function meetNewcomers(
  { transport, clock, servers }: Meeting,
  newcomers: Readonly<Record<ServerId, string>>,
  done: (refusal: string | undefined, met: readonly Member[]) => void,
): void {
  const waiting = new Map(Object.entries(newcomers));
  const met: Member[] = [];
  let cancel: Cancel = () => {};
  const end = (refusal?: string) => {
    cancel();
    waiting.clear();
    done(refusal, met);
  };
  const refuse = (id: ServerId, why: string) => {
    if (waiting.has(id)) end(`${id} at ${newcomers[id]} cannot be added: ${why}`);
  };
  const came = (id: ServerId, { storeId, featureLevel }: Newcomer) => {
    if (featureLevel < membersLevel) return refuse(id, 'it runs an older release; upgrade it');
    if (!waiting.delete(id)) return;
    met.push({ id, address: newcomers[id]!, storeId, role: 'learner' });
    if (waiting.size === 0) end();
  };
  if (waiting.size === 0) return end();
  cancel = clock.schedule(meetingMs, () => {
    for (const id of waiting.keys()) refuse(id, `it has not answered for ${meetingMs} ms`);
  });
  for (const [id, address] of waiting) {
    if (transport.meet !== undefined) {
      transport.meet(id, address, (error, newcomer) => {
        if (newcomer !== undefined) came(id, newcomer);
        else refuse(id, error?.message ?? 'it does not answer');
      });
    } else if (Object.hasOwn(servers, id)) came(id, { storeId: '', featureLevel: membersLevel });
    else refuse(id, 'this transport reaches only the servers that it was opened with');
  }
}
