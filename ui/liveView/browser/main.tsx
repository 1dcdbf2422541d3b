/**
 * Starts the live view's page. `services/platform/operations/monitoring/live/liveFeed.ts` has an
 * overview.
 */
import { render } from 'preact';
import { followSystemTheme } from '../../components/theme.js';
import { App } from './App.js';
import { Connection } from './connection.js';
import { Console } from './console/Console.js';
import { selectionOf } from './console/selection.js';

const connection = new Connection();
let isConnected = false;

function show(): void {
  const selection = selectionOf(location.hash);
  const page = selection ? <Console selection={selection} /> : <App connection={connection} />;
  render(page, document.querySelector('#app')!);
  // The number of streams is limited, and the console needs none.
  if (selection || isConnected) return;
  isConnected = true;
  connection.start();
}

connection.onChange = () => selectionOf(location.hash) ?? show();
addEventListener('hashchange', show);
followSystemTheme();
show();
