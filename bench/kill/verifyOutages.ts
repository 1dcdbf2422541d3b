/** Verifies that nothing was acknowledged while no majority was up. */
import type { SentTag } from './history.js';
import type { Outage } from './rounds.js';

/**
 * An acknowledgement sent just before an outage may be read this much later, because it waits in a
 * socket while the event loop is busy.
 */
export const graceMs = 500;

/** Returns a line for each outage during which an append was acknowledged without a majority. */
export function verifyOutages(
  sent: readonly SentTag[],
  outages: readonly Outage[],
): readonly string[] {
  return outages.flatMap((outage) => {
    const violations = sent.filter((tag) => isAcknowledgedDuring(tag, outage));
    const [first] = violations;
    if (first === undefined) return [];
    const [sentAt, acknowledgedAt] = [first.sentMs, first.settledMs].map((ms) =>
      (ms - outage.fromMs).toFixed(1),
    );
    return [
      `no acknowledgement without a majority: violated ${violations.length} times: ` +
        `${first.tag}, sent ${sentAt} ms and acknowledged ${acknowledgedAt} ms after the ` +
        'majority was gone',
    ];
  });
}

function isAcknowledgedDuring(
  { sentMs, settledMs, outcome }: SentTag,
  { fromMs, toMs }: Outage,
): boolean {
  if (outcome.type !== 'done' || settledMs <= fromMs || settledMs > toMs) return false;
  return sentMs > fromMs || settledMs > fromMs + graceMs;
}
