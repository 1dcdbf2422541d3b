/** One expense: a replicated actor, used with the ordinary hooks of XState. */
import { useActor } from '@xstate/react';
import { useEffect, useState } from 'react';
import { client, euros, personOf, user } from './session.js';

const stateNames = {
  reviewing: 'In review',
  paying: 'Paying out',
  paid: 'Paid',
  rejected: 'Rejected',
  expired: 'Expired',
  unpaid: 'Payout failed',
};

const stepTexts = {
  submitted: ({ by }) => `Submitted by ${personOf(by).name}`,
  approve: ({ by }) => `Approved by ${personOf(by).name}`,
  reject: ({ by }) => `Rejected by ${personOf(by).name}`,
  paid: ({ receipt }) => `Paid, receipt ${receipt}`,
  unpaid: () => 'The bank did not pay',
  expired: () => 'The deadline passed',
};

export function Expense({ id }) {
  const [snapshot, send, actor] = useActor(client.actor('expense', id));
  const [notice, setNotice] = useState();
  useEffect(() => {
    const subscriptions = [
      actor.on('reminder', () => setNotice('Reminder: this expense waits for your decision.')),
      actor.on('@rejected', ({ error }) => setNotice(error.message)),
    ];
    return () => {
      for (const subscription of subscriptions) subscription.unsubscribe();
    };
  }, [actor]);
  if (!snapshot.exists) return null;

  const { title, cents, account, dueAt, waitingFor, reminders, history } = snapshot.context;
  const isInReview = snapshot.matches('reviewing');
  const decide = (type) => send({ type, by: user.id, role: user.role });
  return (
    <article className="card" aria-label={title}>
      <header>
        <div>
          <h2>{title}</h2>
          {account && <p className="hint">to {account}</p>}
        </div>
        <span className={`badge ${snapshot.value}`}>{stateNames[snapshot.value]}</span>
        <strong>{euros(cents)}</strong>
      </header>
      {snapshot.failure && <p role="alert">This expense is on hold because of an error.</p>}
      <ol>
        {history.map((entry) => (
          <li key={`${entry.step} ${entry.by}`} className={entry.step}>
            <span>{stepTexts[entry.step](entry)}</span>
            <time>{new Date(entry.at).toLocaleTimeString('en-GB')}</time>
          </li>
        ))}
        {isInReview && (
          <li className="pending">
            <span>
              Waiting for {waitingFor}
              {reminders > 0 && `, reminded ${reminders === 1 ? 'once' : `${reminders} times`}`}
            </span>
            <Countdown dueAt={dueAt} />
          </li>
        )}
        {snapshot.matches('paying') && <li className="pending">Waiting for the bank</li>}
      </ol>
      {isInReview && waitingFor === user.role && (
        <footer>
          {notice && <p role="alert">{notice}</p>}
          <button type="button" onClick={() => decide('reject')}>
            Reject
          </button>
          <button type="button" className="primary" onClick={() => decide('approve')}>
            Approve
          </button>
        </footer>
      )}
    </article>
  );
}

function Countdown({ dueAt }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.max(0, Math.round((dueAt - now) / 1_000));
  const left = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`;
  return <time>{left} left</time>;
}
