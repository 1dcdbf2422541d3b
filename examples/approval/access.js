/** Who may do and see what. The handler refuses and hides everything else. */

const users = new Map([
  ['ann', { id: 'ann', role: 'employee' }],
  ['max', { id: 'max', role: 'manager' }],
  ['fay', { id: 'fay', role: 'finance' }],
]);

const isText = (value) => typeof value === 'string' && value.trim() !== '' && value.length <= 80;
const hasFields = (value, names) =>
  Object.keys(value ?? {})
    .sort()
    .join() === names;

export const access = {
  // The demo believes the name that a page sends. A real app looks up a session here.
  identify: (request) => users.get(request.header('demo-user')),

  async authorize({ user, action, machine, key, input, event, find }) {
    if (action === 'read') return true;
    if (machine !== 'expense') return false;
    if (action === 'start') {
      return (
        hasFields(input, 'account,by,cents,key,title') &&
        user.role === 'employee' &&
        input.by === user.id &&
        input.key === key &&
        [input.title, input.account].every(isText) &&
        Number.isInteger(input.cents) &&
        input.cents > 0 &&
        input.cents <= 1_000_000
      );
    }
    // Only these two events are allowed, so no page can pose as the child machine.
    const isDecision = event.type === 'approve' || event.type === 'reject';
    if (!isDecision || event.by !== user.id || event.role !== user.role) return false;
    // An event for a key without an instance would begin one.
    return (await find()) !== undefined;
  },

  view({ user, machine, snapshot }) {
    if (machine === 'board') return { context: snapshot.context };
    const { title, cents, dueAt, waitingFor, reminders, history, account } = snapshot.context;
    const context = { title, cents, dueAt, waitingFor, reminders, history };
    // The manager has no need to know the bank account.
    return { context: user.role === 'manager' ? context : { ...context, account } };
  },

  emitted: ({ user, event }) => (event.role === user.role ? event : undefined),
};
