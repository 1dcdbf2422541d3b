/** Tests the component alone, from its chart, and writes the result into the page. */
import { testPaths } from 'raftchart/testing/charts';
import { act } from 'react';
import { createRoot } from 'react-dom/client';
import { SearchBox } from './searchBox.jsx';
import { events, loaded, loadFailed, searchChart } from './searchChart.js';

globalThis.IS_REACT_ACT_ENVIRONMENT = true;

async function sut() {
  const container = document.body.appendChild(document.createElement('div'));
  const root = createRoot(container);
  const requests = [];
  const load = () => new Promise((resolve, reject) => requests.push({ resolve, reject }));
  await act(async () => root.render(<SearchBox load={load} />));
  return {
    async send({ type, isStale }) {
      const request = requests.at(isStale ? -2 : -1);
      await act(async () => {
        if (type === loaded) request.resolve();
        else if (type === loadFailed) request.reject(new Error('offline'));
        else container.querySelector(`[name=${type}]`).click();
      });
    },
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

const result = testPaths(searchChart, { events, sut, lateResults: true, strict: true });
const summarize = ({ transitions }) => `${Object.keys(transitions).length} transitions taken`;
const text = await result.then(summarize, String);
document.body.appendChild(document.createElement('pre')).textContent = text;
