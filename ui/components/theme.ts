/** Chooses between the light and the dark theme, and names the colours of `theme.css`. */
import { useLayoutEffect, useState } from 'preact/hooks';

const root = document.documentElement;
const prefersDark = matchMedia('(prefers-color-scheme: dark)');
const listeners = new Set<(theme: string) => void>();

function setTheme(isDark: boolean): void {
  root.dataset['theme'] = isDark ? 'dark' : 'light';
  for (const listener of listeners) listener(root.dataset['theme']);
}

/** Follows the system's theme. Call it once, before the first render. */
export function followSystemTheme(): void {
  setTheme(prefersDark.matches);
  prefersDark.addEventListener('change', () => setTheme(prefersDark.matches));
}

export function toggleTheme(): void {
  setTheme(root.dataset['theme'] !== 'dark');
}

/** A hook that returns the current theme, and re-renders the component when the theme changes. */
export function useTheme(): string | undefined {
  const [theme, setCurrent] = useState(root.dataset['theme']);
  useLayoutEffect(() => {
    listeners.add(setCurrent);
    return () => void listeners.delete(setCurrent);
  }, []);
  return theme;
}

/** Returns the name of a term's colour. Term 1 only bootstraps a cluster, and is grey. */
export function termColourName(term: number, isPale = false): string {
  return `term${term < 2 ? 0 : 1 + ((term - 2) % 4)}${isPale ? '-pale' : ''}`;
}

/** Returns a term's colour for CSS and SVG. */
export function termColour(term: number, isPale = false): string {
  return `var(--${termColourName(term, isPale)})`;
}
