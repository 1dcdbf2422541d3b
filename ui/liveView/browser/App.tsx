/** The live view's page: the headline, and the panels below it. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { LiveFrame } from '../../../services/platform/operations/monitoring/live/liveFrame.js';
import { Icon, ThemeButton } from '../../components/parts.js';
import { type Headline, headlineOf } from '../headline.js';
import { type History, historyMs } from '../history.js';
import type { Connection } from './connection.js';
import { clockText, countText, durationText } from './formats.js';
import { Graph } from './Graph.js';
import { GroupsPanels, RoleCharts, ServerPanels } from './GroupPanels.js';
import { MachinePanels } from './MachinePanels.js';
import { PageTabs } from './PageTabs.js';

const icons = {
  ok: 'M4 13l5 5L20 6',
  warn: 'M12 3L2 21h20zM12 10v4m0 3.5v.1',
  bad: 'M5 5l14 14m0-14L5 19',
};
const windowMsMin = 20_000;

export function App({ connection }: { readonly connection: Connection }): JSX.Element {
  const { frame, history, isSilent, receivedMs, host } = connection;
  const viewer = frame?.servers.join(', ') || 'The server';
  const silent = `${viewer} ${(frame?.servers.length ?? 1) > 1 ? 'are' : 'is'} silent`;
  let headline: Headline = { tone: 'warn', text: 'Connecting…' };
  if (isSilent) headline = { tone: 'bad', text: `${silent}. The cluster’s state is unknown.` };
  else if (frame !== undefined) headline = headlineOf(frame);
  useEffect(() => void (document.title = `${headline.text} – raftchart`), [headline.text]);
  return (
    <>
      <header>
        <div role="status">
          <h1 class={headline.tone}>
            <Icon path={icons[headline.tone]} />
            {headline.text}
          </h1>
        </div>
        <p class="muted">
          {frame && `The view of ${viewer} at ${host}`}
          {frame && isSilent && `, as of ${clockText(receivedMs)}`}
          {Boolean(frame?.otherGroups.length) && ', for the groups in its process'}
        </p>
        {frame?.groups.some(({ machines }) => machines.length > 0) && (
          <PageTabs current="Cluster" />
        )}
        <strong>raftchart</strong>
        <ThemeButton />
      </header>
      <main class={isSilent ? 'stale' : ''}>
        {isSilent && <Advice connection={connection} />}
        {frame !== undefined && frame.groups.length > 0 && (
          <Panels frame={isSilent ? asSilent(frame) : frame} history={history} nowMs={receivedMs} />
        )}
      </main>
    </>
  );
}

/** Says how to see the cluster while no process answers. */
function Advice({ connection }: { readonly connection: Connection }): JSX.Element | null {
  const { frame, peerHosts } = connection;
  const ids = frame?.groups.flatMap(({ members }) => members.map(({ id }) => id)) ?? [];
  const others = [...new Set(ids)].filter((id) => !frame!.servers.includes(id));
  if (others.length === 0) return null;
  return (
    <p class="advice">
      {peerHosts.length > 0
        ? `This page keeps trying ${peerHosts.join(', ')} too, without success.`
        : 'This page knows no other server that it could continue with.'}{' '}
      To see the cluster, open the live view of {others.join(' or ')}. The page continues by itself
      if every server has <code>--http</code> and the same token. Behind a proxy, a tunnel or mapped
      ports, also give each server <code>--http-peers</code> (in an app, <code>peers</code>) with
      the addresses that this browser can reach.
    </p>
  );
}

/** Returns what is left of a frame when its process has gone silent. */
function asSilent(frame: LiveFrame): LiveFrame {
  const groups = frame.groups.map((group) => ({
    ...group,
    problem: 'unknown',
    canLose: undefined,
    members: group.members.map(({ id, membership, role, term }) => {
      const absence = frame.servers.includes(id) ? ('silent' as const) : ('unknown' as const);
      return { id, membership, role, term, absence };
    }),
  }));
  return { ...frame, groups };
}

function Panels(props: { frame: LiveFrame; history: History; nowMs: number }): JSX.Element {
  const { frame, history, nowMs } = props;
  const [selectedName, select] = useState<string>();
  const selected = frame.groups.find(({ name }) => name === selectedName) ?? frame.groups[0]!;
  const fromMs = Math.max(history.startMs ?? nowMs, nowMs - historyMs);
  const range = { fromMs, toMs: Math.max(nowMs, fromMs + windowMsMin) };
  const shared = { samples: history.samples, range };
  const viewer = frame.servers.join(', ');
  return (
    <>
      <RoleCharts group={selected} />
      <ServerPanels group={selected} history={history} range={range} />
      <Graph
        {...shared}
        title="Throughput"
        note={`per second; commands through ${viewer}`}
        format={countText}
        series={{
          'log entries': (sample) => sample.entriesPerSecond,
          writes: (sample) => sample.writesPerSecond,
          reads: (sample) => sample.readsPerSecond,
          failed: (sample) => sample.failuresPerSecond,
        }}
      />
      <Graph
        {...shared}
        title="Latency"
        note={`99 % take at most, on ${viewer}`}
        format={durationText}
        series={{
          'disk syncs': (sample) => sample.syncMs,
          writes: (sample) => sample.writeMs,
          reads: (sample) => sample.readMs,
        }}
      />
      <Graph
        {...shared}
        title="Lag"
        note="entries behind the leader"
        format={countText}
        series={{ 'slowest follower': (sample) => sample.lagEntries }}
      />
      <MachinePanels groups={frame.groups} />
      {(frame.groups.length > 1 || selected.shardCount !== undefined) && (
        <GroupsPanels frame={frame} selected={selected} onSelect={select} />
      )}
    </>
  );
}
