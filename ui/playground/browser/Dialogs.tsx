/** The dialogs: the list of invariants, sharing, and help. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Dialog, KeyList } from '../../components/panels.js';
import { toggleTheme } from '../../components/theme.js';
import type { Session } from './session.js';
import { seconds } from './TimePanel.js';

interface Props {
  readonly session: Session;
  readonly onClose: () => void;
}

export function InvariantsDialog({ session: { recording, player }, onClose }: Props): JSX.Element {
  const broken = recording.violations.filter(({ at }) => at <= player.ms);
  const holding = recording.invariants.filter(({ name }) => !broken.some((it) => it.law === name));
  return (
    <Dialog title="Invariants" onClose={onClose}>
      <p>
        The simulator checks these after every step. A history is linearizable if one order of its
        operations explains every result; the timeline marks that order with ◆.
      </p>
      <ul tabIndex={0} aria-label="All invariants">
        {broken.map(({ law, at, detail }) => (
          <li>
            <b class="bad">✗ {law}</b> Violated at {seconds(at)}: {detail}.
          </li>
        ))}
        {holding.map(({ name, sentence }) => (
          <li>
            <b class="ok">✓ {name}</b> <span class="muted">{sentence}</span>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

function download(text: string): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'application/json' }));
  Object.assign(document.createElement('a'), { href, download: 'schedule.json' }).click();
  URL.revokeObjectURL(href);
}

export function ShareDialog({ session, onClose }: Props): JSX.Element {
  const { digest, file, scenario } = session.recording;
  /** The link; undefined if it is too long, and empty until it is compressed. */
  const [link, setLink] = useState<string | undefined>('');
  const [copyText, setCopyText] = useState('Copy');
  useEffect(() => void session.link().then(setLink), [digest]);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(link!);
      setCopyText('Copied');
    } catch {
      setCopyText('Select it to copy');
    }
  };
  return (
    <Dialog title="Share this run" onClose={onClose}>
      {link === undefined ? (
        <p>This schedule is too long for a link. Share it as a file.</p>
      ) : (
        <div class="row">
          <input
            type="text"
            aria-label="Link"
            readOnly
            value={link}
            onFocus={({ currentTarget }) => currentTarget.select()}
          />
          <button type="button" class="primary" onClick={() => void copy()}>
            {copyText}
          </button>
        </div>
      )}
      <p>
        The digest of this run is <code>{digest}</code>.{' '}
        <code>npx raftchart replay schedule.json</code>{' '}
        {scenario.bug === undefined
          ? 'gives the same digest. It also accepts the link, in quotes.'
          : 'runs the same schedule without the bug, so its digest may differ.'}
      </p>
      <div class="row">
        <button type="button" onClick={() => download(file)}>
          Download schedule.json
        </button>
      </div>
      <label class="row">
        Open a schedule file
        <input
          type="file"
          accept=".json"
          onChange={({ currentTarget: { files } }) => {
            if (files?.[0] !== undefined) void session.openFile(files[0]);
            onClose();
          }}
        />
      </label>
    </Dialog>
  );
}

const keyHelp = {
  Space: 'play or pause',
  '← →': 'step; with Shift, 100 ms',
  'Home End': 'go to the start or the end',
  '+ −': 'zoom the timeline',
  K: 'kill the leader',
  '1 … 7': 'use the current tool on a server',
  Esc: 'put the tool away',
  'Tab Enter': 'pick any control, server or message',
};

export function HelpDialog({ session, onClose }: Props): JSX.Element {
  return (
    <Dialog title="Help" onClose={onClose}>
      <p>
        The replicated state is a sum. alice adds to it and reads it; bob sends your requests.
        Colour and number are the term. The arc around a server is its election timer. Filled
        messages are requests, and hollow ones responses.
      </p>
      <KeyList keys={keyHelp} />
      <div class="row">
        <button type="button" onClick={toggleTheme}>
          Switch light and dark
        </button>
        <button type="button" onClick={() => void session.startOver().then(onClose)}>
          Start over
        </button>
      </div>
    </Dialog>
  );
}
