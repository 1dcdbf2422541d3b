/** The page of `webBrowser.all.e2e.test.ts`: several journals, through the hooks of XState. */
import { useActor } from '@xstate/react';
import { StrictMode, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { createWebClient } from '../web/webClient.js';

const query = new URLSearchParams(location.search);
const client = createWebClient(query.get('url') ?? '/actors');

function Journal({ name }) {
  const [snapshot, send, actor] = useActor(client.actor('journal', name));
  const [emitted, setEmitted] = useState(0);
  useEffect(() => {
    const subscription = actor.on('written', () => setEmitted((count) => count + 1));
    return () => subscription.unsubscribe();
  }, [actor]);
  if (snapshot.exists === undefined) return null;
  const lines = snapshot.context.lines ?? [];
  return (
    <button type="button" onClick={() => send({ type: 'write', line: 'x' })}>
      {name}: {lines.length} lines, {emitted} events
    </button>
  );
}

function Page() {
  const [prefix, setPrefix] = useState(query.get('prefix'));
  const indexes = Array.from({ length: Number(query.get('count') ?? 1) }, (_, index) => index);
  return (
    <>
      <input value={prefix} onChange={({ target }) => setPrefix(target.value)} />
      {indexes.map((index) => (
        <Journal key={index} name={`${prefix}${index}`} />
      ))}
    </>
  );
}

window.client = client;
createRoot(document.getElementById('page')).render(
  <StrictMode>
    <Page />
  </StrictMode>,
);
