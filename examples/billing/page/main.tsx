/** The page changes invoices through the API tier, and follows them live at the servers. */
import { useActor } from '@xstate/react';
import { createWebClient } from 'raftchart/web';
import { useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { customers } from '../customers.ts';
import type { machines } from '../machines.ts';

const customer = new URLSearchParams(location.search).get('customer') ?? 'ann';
const authorization = `Bearer ${customer}`;
const money = (cents = 0) =>
  (cents / 100).toLocaleString('en', { style: 'currency', currency: 'EUR' });

/** Repeats a request under the same id while the cluster is unavailable. */
async function api<T>(method: string, path: string, body?: object): Promise<T> {
  const headers = {
    authorization,
    'idempotency-key': crypto.randomUUID(),
    ...(body && { 'content-type': 'application/json' }),
  };
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(`/api/${path}`, { method, headers, body: JSON.stringify(body) });
    const result = await response.json();
    if (response.ok) return result;
    if (response.status !== 503 || attempt === 10) throw new Error(result.message);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
  }
}

const live = createWebClient<typeof machines>(await api<string[]>('GET', 'live'), {
  headers: { authorization },
  whenFailed: 'wait',
});

function Invoice({ id, onError }: { id: string; onError: (error: Error) => void }) {
  const [snapshot] = useActor(live.actor('invoice', id));
  if (!snapshot.exists) return null;
  const { value, context } = snapshot;
  const { dueAt = 0 } = context;
  const note = context.note || `Due ${new Date(dueAt).toLocaleString()}`;
  const state = typeof value === 'string' ? value : value.unpaid;
  const button = (type: 'pay' | 'cancel' | 'postpone', label: string, body?: object) =>
    snapshot.matches(type === 'postpone' ? { unpaid: 'due' } : 'unpaid') && (
      <button
        type="button"
        onClick={() =>
          void api('POST', `invoices/${encodeURIComponent(id)}/${type}`, body).catch(onError)
        }
      >
        {label}
      </button>
    );
  return (
    <article aria-label={context.title}>
      <div>
        {context.title} <small>{note}</small>{' '}
        {context.paymentNumber && <small>Payment no. {context.paymentNumber}</small>}
      </div>
      {button('pay', 'Pay')}
      {button('postpone', 'Postpone', { dueAt: dueAt + 86_400_000 })}
      {button('cancel', 'Cancel')}
      <span className={`state ${state}`}>{state}</span>
      <b>{money(context.cents)}</b>
    </article>
  );
}

function App() {
  const [account] = useActor(live.actor('account', customer));
  const [keys, setKeys] = useState<readonly string[]>([]);
  const [isUnpaidOnly, setUnpaidOnly] = useState(false);
  const [error, setError] = useState<Error>();
  useEffect(() => {
    api<{ invoices: { key: string }[] }>(
      'GET',
      `invoices${isUnpaidOnly ? '?state=unpaid' : ''}`,
    ).then(({ invoices }) => setKeys(invoices.map(({ key }) => key)), setError);
  }, [isUnpaidOnly]);
  const create = (form: FormData) => {
    const key = `${Date.now().toString(36)}-${crypto.randomUUID().slice(0, 8)}`;
    const bill = { title: form.get('title'), cents: Math.round(100 * Number(form.get('amount'))) };
    setError(undefined);
    api('PUT', `invoices/${key}`, bill).then(
      () => setKeys((old) => [...new Set([...old, key])]),
      setError,
    );
  };
  return (
    <>
      <header>
        <h1>Invoices</h1>
        {customers.map((name) => (
          <a key={name} href={`?customer=${name}`} aria-current={name === customer}>
            {name}
          </a>
        ))}
      </header>
      <p>Paid so far: {money(account.context.paidCents)}</p>
      <form action={create}>
        <input name="title" aria-label="Title" placeholder="Title" maxLength={80} required />
        <input
          name="amount"
          aria-label="Amount"
          placeholder="Amount"
          type="number"
          min="0.01"
          step="0.01"
          required
        />
        <button type="submit">Create</button>
      </form>
      <p role="alert">{error?.message}</p>
      <p>
        <label>
          <input type="checkbox" onChange={({ target }) => setUnpaidOnly(target.checked)} /> Only
          unpaid ones
        </label>
      </p>
      {keys.map((key) => (
        <Invoice key={key} id={key} onError={setError} />
      ))}
    </>
  );
}

createRoot(document.querySelector('main')!).render(<App />);
