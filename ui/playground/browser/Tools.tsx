/** The rail of tools, and the bar that shows the current tool's modes and what to expect. */
import type { JSX } from 'preact';
import { Icon } from '../../components/parts.js';
import { serverName } from '../recording.js';
import { tools } from '../tools.js';
import type { Session } from './session.js';

export function ToolRail(props: { session: Session; onPicked?: () => void }): JSX.Element {
  const { session, onPicked } = props;
  return (
    <nav aria-label="Tools">
      {tools.map((tool) => (
        <button
          type="button"
          aria-pressed={tool === session.tool}
          onClick={() => {
            session.pickTool(tool);
            onPicked?.();
          }}
        >
          <Icon path={tool.icon} />
          {tool.name}
        </button>
      ))}
    </nav>
  );
}

function instruction({ mode, linkStart }: Session): string {
  if (mode === undefined) return 'Click a server to see its statechart, or pick a tool.';
  if (mode.target === 'message') return 'Click a message.';
  if (mode.target !== 'link') return 'Click a server.';
  if (linkStart === undefined) return 'Click two servers.';
  return `${serverName(linkStart)} and which server?`;
}

export function ToolBar({ session }: { readonly session: Session }): JSX.Element {
  const { tool, mode } = session;
  return (
    <div class={`toolbar ${mode ? '' : 'wide'}`} role="group" aria-label="Current tool">
      <strong>{tool.name}</strong>
      {tool.modes.length > 1 &&
        tool.modes.map((it) => (
          <button
            type="button"
            class="chip"
            title={it.effect}
            aria-pressed={it.target === 'none' ? undefined : it === mode}
            onClick={() => session.pickTool(tool, it)}
          >
            {it.name}
          </button>
        ))}
      <span aria-live="polite">
        {instruction(session)} <span class="muted">{mode?.effect}</span>
      </span>
    </div>
  );
}
