/** The page: the form, the list of expenses, and a view of the servers and the bank. */
import { useActor } from '@xstate/react';
import { StrictMode, useState, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { Backstage } from './backstage.jsx';
import { Expense } from './expense.jsx';
import { client, people, user } from './session.js';

function Page() {
  const status = useSyncExternalStore(client.onStatus, client.getStatus);
  return (
    <>
      <header className="top">
        <h1>Expenses</h1>
        <span role="status" className={`connection ${status}`}>
          {{ connected: 'Live', reconnecting: 'Reconnecting…' }[status] ?? 'Connecting…'}
        </span>
        <nav aria-label="User">
          {people.map(({ id, name, role }) => (
            <a key={id} href={`?user=${id}`} aria-current={id === user.id ? 'page' : undefined}>
              {name} <small>{role}</small>
            </a>
          ))}
        </nav>
      </header>
      <div className="columns">
        <main>
          {user.role === 'employee' && <NewExpense />}
          <Board />
        </main>
        <Backstage />
      </div>
    </>
  );
}

function Board() {
  const [{ exists, context }] = useActor(client.actor('board', 'all'));
  if (exists === false) return <p className="empty">No expenses yet. Ann can submit one.</p>;
  return context.keys?.map((key) => <Expense key={key} id={key} />);
}

function NewExpense() {
  // The key changes only after a success, so submitting again after an error starts one expense.
  const [key, setKey] = useState(() => crypto.randomUUID());
  const [{ isBusy, error }, setProgress] = useState({});

  async function submit(event) {
    event.preventDefault();
    const form = event.currentTarget;
    const { title, amount, account } = Object.fromEntries(new FormData(form));
    const input = { key, by: user.id, title, cents: Math.round(amount * 100), account };
    setProgress({ isBusy: true });
    try {
      await client.actor('expense', key).start({ input });
      form.reset();
      setKey(crypto.randomUUID());
      setProgress({});
    } catch (failure) {
      setProgress({ error: failure.message });
    }
  }

  return (
    <form className="card" onSubmit={(event) => void submit(event)}>
      <label>
        Purpose
        <input name="title" required maxLength={80} placeholder="Train to Lyon" />
      </label>
      <label>
        Amount in €
        <input name="amount" required type="number" min="0.01" max="10000" step="0.01" />
      </label>
      <label>
        Account
        <input name="account" required maxLength={80} defaultValue="DE00 1234 5678" />
      </label>
      <button type="submit" className="primary" disabled={isBusy}>
        Submit
      </button>
      <p className="hint">The manager approves every expense, and finance those above €500.</p>
      {error && <p role="alert">{error}</p>}
    </form>
  );
}

createRoot(document.getElementById('page')).render(
  <StrictMode>
    <Page />
  </StrictMode>,
);
