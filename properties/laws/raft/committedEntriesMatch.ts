/**
 * A leader has every committed entry, so the consistency check must pass at a committed index
 * (Figure 2, AppendEntries rule 2; §5.4). A follower that mistook a compacted entry for a conflict
 * would make its leader resend from the start.
 */
import type { ServerStep } from '../../../actors/serverActor.js';
import type { ServerId } from '../../../machines/entry.js';
import type { Law, Watch } from '../../../sim/law.js';

export const committedEntriesMatch: Law = {
  name: 'Committed Entries Match',
  sentence: 'No server rejects entries that follow an entry which it knows to be committed.',
  watch: () => new CommittedEntriesMatchWatch(),
};

class CommittedEntriesMatchWatch implements Watch {
  readonly sometimes = { 'entries came that follow from a committed one': 0 };

  step(server: ServerId, { event, before, after, effects }: ServerStep): string | undefined {
    if (event?.type !== 'AppendEntriesRequest') return undefined;
    const { commitIndex } = before!.context;
    const { prevLogIndex, term } = event;
    if (term !== after.context.currentTerm || prevLogIndex > commitIndex) return undefined;
    this.sometimes['entries came that follow from a committed one']++;
    const isRejected = effects.some(
      (effect) =>
        effect.type === 'send' &&
        effect.message.type === 'AppendEntriesResponse' &&
        !effect.message.success,
    );
    if (!isRejected) return undefined;
    return `${server} rejects entries after ${prevLogIndex}, but has committed ${commitIndex}`;
  }
}
