/**
 * Starts the live view's page. `services/operations/monitoring/live/liveFeed.ts` has an overview.
 */
import { render } from 'preact';
import { followSystemTheme } from '../../components/theme.js';
import { App } from './App.js';
import { Connection } from './connection.js';

const connection = new Connection();
connection.onChange = () =>
  render(<App connection={connection} />, document.querySelector('#app')!);
followSystemTheme();
connection.onChange();
connection.start();
