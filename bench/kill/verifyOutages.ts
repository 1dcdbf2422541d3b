/** Verifies that nothing was acknowledged while no majority was up. */
import type { SentTag } from './history.js';
import type { Span } from './rounds.js';

/**
 * An acknowledgement sent just before an outage may be read this much later, because it waits in a
 * socket while the event loop is busy.
 */
export const graceMs = 500;

/** Returns a line for each outage during which an append was acknowledged without a majority. */
export function verifyOutages(
  sent: readonly SentTag[],
  outages: readonly Span[],
): readonly string[] {
  return outages.flatMap((outage) => {
    const wrong = sent.filter((tag) => isImpossible(tag, outage));
    const [first] = wrong;
    if (first === undefined) return [];
    const [sentAt, acknowledgedAt] = [first.sentMs, first.settledMs].map((ms) =>
      (ms - outage.fromMs).toFixed(1),
    );
    return [
      `no acknowledgement without a majority: violated ${wrong.length} times: ` +
        `${first.tag}, sent ${sentAt} ms and acknowledged ${acknowledgedAt} ms after the ` +
        'majority was gone',
    ];
  });
}

function isImpossible({ sentMs, settledMs, outcome }: SentTag, { fromMs, toMs }: Span): boolean {
  if (outcome.type !== 'done' || settledMs <= fromMs || settledMs > toMs) return false;
  return sentMs > fromMs || settledMs > fromMs + graceMs;
}
