/** The button that switches between the light and the dark theme. */
import type { JSX } from 'preact';
import { Icon } from './parts.js';
import { toggleTheme } from './theme.js';

export function ThemeButton(): JSX.Element {
  return (
    <button type="button" aria-label="Switch between light and dark" onClick={toggleTheme}>
      <Icon path="M20 14.5A8.5 8.5 0 1 1 9.5 4a7 7 0 0 0 10.5 10.5z" />
    </button>
  );
}
