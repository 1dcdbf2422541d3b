/**
 * A bank as a state machine, with deposits and transfers between accounts. It knows nothing about
 * Raft: pass it to `createCluster`, `createServer` or `assertLaws` to replicate it.
 */

/** @typedef {Readonly<Record<string, number>>} Accounts */
/** @typedef {{ readonly from?: string, readonly to: string, readonly amount: number }} Transfer */

/** The bank as a reducer. It returns the new balance of the source, or of a deposit's target. */
export const bank = {
  /** @type {Accounts} */
  initial: {},

  /**
   * @param {Accounts} accounts
   * @param {Transfer} transfer a deposit, if it has no `from`
   */
  apply(accounts, { from, to, amount }) {
    const [source, target] = [accounts[from ?? ''] ?? 0, accounts[to] ?? 0];
    if (from === undefined) {
      return { state: { ...accounts, [to]: target + amount }, result: target + amount };
    }
    if (source < amount || from === to) return { state: accounts, result: 'refused' };
    const state = { ...accounts, [from]: source - amount, [to]: target + amount };
    return { state, result: source - amount };
  },
};
