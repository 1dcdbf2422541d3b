/** Starts the shop and renders the page. `?pace=10` makes all timers ten times as fast. */
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { Page } from './page.jsx';
import { Shop } from './shop.js';

const speedUp = Number(new URLSearchParams(window.location.search).get('pace') ?? 1);
const delays = { remindMs: 5_000 / speedUp, giveUpMs: 15_000 / speedUp, packMs: 4_000 / speedUp };
const shop = new Shop(delays);

createRoot(document.getElementById('page')).render(
  <StrictMode>
    <Page shop={shop} />
  </StrictMode>,
);
await shop.open();
