/** The progress of a deploy. The card is folded while nothing waits. */
import type { JSX } from 'preact';
import {
  codeText,
  type DeployProgress,
  type GroupProgress,
} from '../../../../services/platform/operations/admin/deployProgress.js';
import { countText } from '../formats.js';
import { usePoll } from './usePoll.js';

export function DeployCard(): JSX.Element | null {
  const { value, error } = usePoll<DeployProgress>('deploy', 0, (admin) => admin.deploy!());
  if (value === undefined) return null;
  const { isComplete, groups } = value;
  return (
    <details class={`card deploy ${error ? 'stale' : ''}`} open={!isComplete}>
      <summary>
        <b>Deploy</b>{' '}
        <span class={`tag ${isComplete ? '' : 'retrying'}`}>
          {isComplete ? 'complete' : 'not complete'}
        </span>
      </summary>
      <section class="deploy-groups" aria-label="Progress of the deploy" tabIndex={0}>
        {groups.map((group) => (
          <Group key={group.name} group={group} />
        ))}
      </section>
    </details>
  );
}

function Group({ group }: { readonly group: GroupProgress }): JSX.Element {
  const { name, instances, processes, waits } = group;
  return (
    <div>
      <p>
        <b>{name}</b> <span class="mono">{codeText(group)}</span>
      </p>
      {instances && instances.total > 0 && (
        <label>
          <progress value={instances.migrated} max={instances.total} />{' '}
          {countText(instances.migrated)} of {countText(instances.total)} instances are up to date
        </label>
      )}
      {processes.map((it) => (
        <p key={`${it.role} ${it.id}`} class="deploy-process">
          <span>
            {it.id} <span class="muted">{it.role}</span>
          </span>
          <span class="mono">{codeText(it)}</span>
          {it.startedAtMs !== undefined && (
            <span class="muted">since {new Date(it.startedAtMs).toLocaleString()}</span>
          )}
          {it.code === 'other' && <span class="tag retrying">not active</span>}
        </p>
      ))}
      {waits.map(({ kind, text }) => (
        <p key={text}>
          <span class="tag retrying">{kind}</span> {text}
        </p>
      ))}
    </div>
  );
}
