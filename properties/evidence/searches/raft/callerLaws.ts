/** The invariants on what a server returns to the program that embeds it. They wrap its methods. */
import type { ProposedEntry } from '../../../../machines/state/entry.js';
import type { Observe, RuntimeLaw } from './runtimeLaw.js';

const observeProposals: Observe = (actor, report) => {
  let promised: { index: number; term: number; proposal: ProposedEntry }[] = [];
  const propose = actor.propose.bind(actor);
  actor.propose = (proposal, settle) => {
    let isSettled = false;
    const position = propose(proposal, (outcome) => {
      if (isSettled) report('gave a proposal two outcomes');
      isSettled = true;
      settle(outcome);
    });
    if ('index' in position) promised.push({ ...position, proposal });
    return position;
  };
  return ({ event, after }) => {
    if (promised.length === 0 || event!.type === 'ReadRequest') return;
    for (const { index, term, proposal } of promised) {
      const entry = after.context.log.entryAt(index);
      if (entry?.term !== term || entry.bytes !== proposal.bytes)
        report(`promised index ${index} to a proposal, but lacks it after ${event!.type}`);
    }
    promised = [];
  };
};

const observeTransfers: Observe = (actor, report) => {
  let [acceptedCount, startedCount, runningCalls] = [0, 0, 0];
  const transfer = actor.transferLeadership.bind(actor);
  actor.transferLeadership = (to) => {
    runningCalls++;
    const rejection = transfer(to);
    runningCalls--;
    if (rejection === undefined) acceptedCount++;
    return rejection;
  };
  return ({ event, before, after }) => {
    const hasStarted = after.context.leadership?.transfer && !before!.context.leadership?.transfer;
    if (event!.type === 'TransferLeadership' && hasStarted) startedCount++;
    if (runningCalls > 0 || event!.type === 'ClientRequest' || event!.type === 'ReadRequest')
      return;
    if (acceptedCount !== startedCount)
      report(`accepted ${acceptedCount} transfers, but started ${startedCount}`);
  };
};

const observeStop: Observe = (actor, report) => {
  const stop = actor.stop.bind(actor);
  actor.stop = (done) => {
    stop(done);
    const { store, transport } = actor.dependencies;
    const forbid = (what: string) => () => report(`${what} after it had stopped`);
    store.append = store.compact = store.createSnapshot = forbid('used its store');
    transport.send = forbid('sent a message');
    actor.stateMachine.apply = forbid('applied a command');
  };
  return () => actor.isStopped && report('took a step after it had stopped');
};

export const callerLaws: readonly RuntimeLaw[] = [
  ['Own Results', 'A proposal becomes the entry whose result it gets.', observeProposals],
  ['Honest Transfers', 'A transfer starts exactly if it was accepted.', observeTransfers],
  ['Clean Stop', 'A server that has stopped sends, writes and applies nothing.', observeStop],
];
