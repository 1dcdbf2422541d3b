/**
 * The run page: steps through one recorded run. `../toHtml.ts` writes the header as plain HTML, and
 * embeds the run (`../runViewModel.ts`) and this script. The drawings come from `ui/components`.
 */
import { render } from 'preact';
import { followSystemTheme } from '../../components/theme.js';
import { App } from './App.js';
import { Navigation } from './navigation.js';
import { RunModel } from './runModel.js';

const textOf = (id: string) => document.getElementById(id)!.textContent;

/** Makes a button of the header copy the element that its attribute `data-copies` names. */
function bindCopyButton(button: HTMLButtonElement): void {
  const label = button.textContent;
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(textOf(button.dataset['copies']!));
      button.textContent = 'Copied';
    } catch {
      button.textContent = 'Copy failed: select the text and copy it';
    }
  };
  button.addEventListener('click', () => void copy());
  button.addEventListener('blur', () => (button.textContent = label));
}

const navigation: Navigation = new Navigation(new RunModel(JSON.parse(textOf('run'))), () =>
  render(<App navigation={navigation} />, document.querySelector('main')!),
);
const openAddress = () => navigation.open(location.hash.slice(1));

followSystemTheme();
document.querySelectorAll<HTMLButtonElement>('button[data-copies]').forEach(bindCopyButton);
addEventListener('hashchange', openAddress);
openAddress();
