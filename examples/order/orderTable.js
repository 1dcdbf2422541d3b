/** @typedef {import('xstate').AnyMachineSnapshot} Snapshot */

/**
 * Formats the state and journal of each order as a table.
 *
 * @param {readonly (readonly [key: string, snapshot: Snapshot])[]} orders
 */
export function orderTable(orders) {
  const rows = orders.map(([key, { value, context }]) => {
    const placedMs = context.journal[0].atMs;
    const steps = context.journal.map(({ step, atMs }) => `${step} ${atMs - placedMs}`);
    return `${key.padEnd(8)}${String(value).padEnd(12)}${steps.join(', ')}`;
  });
  return ['order   state       steps, with their times (ms)', ...rows].join('\n');
}
