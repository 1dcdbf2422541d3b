/** The links between the two pages of the live view. */
import type { JSX } from 'preact';

export function PageTabs({ current }: { readonly current: 'Cluster' | 'Actors' }): JSX.Element {
  return (
    <nav aria-label="Pages">
      {['Cluster', 'Actors'].map((name) => (
        <a key={name} href={`#${name.toLowerCase()}`} aria-current={name === current && 'page'}>
          {name}
        </a>
      ))}
    </nav>
  );
}
