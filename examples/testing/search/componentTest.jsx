/** Tests the component alone, from its chart, and writes the result into the page. */
import { testPaths } from 'raftchart/testing/charts';
import { act } from 'react';
import { createRoot } from 'react-dom/client';
import { SearchBox } from './searchBox.jsx';
import { events, searchChart } from './searchChart.js';

globalThis.IS_REACT_ACT_ENVIRONMENT = true;

async function sut({ request }) {
  const container = document.body.appendChild(document.createElement('div'));
  const root = createRoot(container);
  const load = () => request('load');
  await act(async () => root.render(<SearchBox load={load} />));
  return {
    // The test settles each request itself, so the event of a result only has to be rendered.
    send: ({ type }) => act(async () => container.querySelector(`[name="${type}"]`)?.click()),
    check({ value }) {
      const status = container.querySelector('output').textContent;
      if (status !== value) throw new Error(`the component shows ${status}`);
    },
    async stop() {
      await act(async () => root.unmount());
      container.remove();
    },
  };
}

const result = testPaths(searchChart, { events, sut });
const summarize = ({ transitions }) => `${Object.keys(transitions).length} transitions taken`;
const text = await result.then(summarize, String);
document.body.appendChild(document.createElement('pre')).textContent = text;
