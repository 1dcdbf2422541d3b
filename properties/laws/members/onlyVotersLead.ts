/** Only voters lead. */
import type { ServerContext } from '../../../machines/context.js';
import type { Law } from '../../../sim/law.js';
import { voterSetsOf } from './halvesOf.js';

/**
 * A candidate is a voter in the latest configuration of its log, not a learner (thesis §4.2.1). A
 * removed server may still campaign until its removal is committed (thesis §4.2.2).
 */
export const onlyVotersLead: Law = {
  name: 'Only Voters Lead',
  sentence: 'A candidate is a voter, or its removal is not committed yet.',
  watch() {
    const sometimes = { 'a server was elected that did not found the cluster': 0 };
    const isVoter = ({ id, configuration: config, commitIndex }: ServerContext) =>
      voterSetsOf(config).some((voters) => voters.includes(id)) ||
      (config.retired.includes(id) && config.index > commitIndex);
    return {
      sometimes,
      step(server, { before, after }) {
        const { currentTerm, leadership, votedFor, configuration } = after.context;
        const { currentTerm: wasTerm, leadership: previousLeadership } = before!.context;
        const startsCampaign = currentTerm > wasTerm && votedFor === server;
        const isElected = leadership !== undefined && previousLeadership === undefined;
        if (!startsCampaign && !isElected) return undefined;
        if (!isVoter(after.context)) {
          return `${server} campaigns in term ${currentTerm}, but is not a voter`;
        }
        if (isElected && configuration.founding !== '' && !isInitialMember(server, configuration)) {
          sometimes['a server was elected that did not found the cluster']++;
        }
        return undefined;
      },
    };
  },
};

function isInitialMember(server: string, { founding }: { readonly founding: string }): boolean {
  return founding.split(',').includes(server);
}
