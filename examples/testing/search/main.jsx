/** Renders the search box as a page that loads its results over HTTP. */
import { createRoot } from 'react-dom/client';
import { SearchBox } from './searchBox.jsx';

async function load() {
  const response = await fetch('/results');
  if (!response.ok) throw new Error(`the search failed with status ${response.status}`);
}

createRoot(document.getElementById('page')).render(<SearchBox load={load} />);
