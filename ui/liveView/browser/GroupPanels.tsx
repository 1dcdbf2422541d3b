/** The panels of the live view that show servers, groups and moves. */
import type { JSX } from 'preact';
import type {
  LiveFrame,
  LiveGroup,
  LiveMember,
} from '../../../services/platform/operations/monitoring/live/liveFrame.js';
import { Cluster } from '../../components/Cluster.js';
import { serverChartLayout } from '../../components/chartLayout.js';
import { Card, Table } from '../../components/panels.js';
import { StateChart } from '../../components/StateChart.js';
import { Timeline } from '../../components/Timeline.js';
import type { Interval } from '../../components/timelineTypes.js';
import type { History } from '../history.js';
import { clockText, countText, durationText } from './formats.js';

/** Shows each server of a group as its statechart. A frame has the roles, but no inner states. */
export function RoleCharts({ group }: { readonly group: LiveGroup }): JSX.Element {
  const note = 'to see an election, run “npx raftchart transfer”, or stop the leader';
  return (
    <Card title="Statecharts" note={group.members.length > 1 ? note : undefined} class="charts">
      <div>
        {group.members.map((member) => (
          <figure key={member.id}>
            <figcaption class={member.absence === undefined ? '' : 'fault'}>
              <strong>{member.id}</strong> {stateText(member)}
            </figcaption>
            <StateChart
              layout={serverChartLayout}
              label={`Statechart of ${member.id}: ${member.absence ?? member.role}`}
              active={member.absence === undefined ? [member.role] : []}
              term={member.term}
            />
          </figure>
        ))}
      </div>
    </Card>
  );
}

/** Shows one group as a ring, as lanes over time, and as a table. */
export function ServerPanels(props: {
  readonly group: LiveGroup;
  readonly history: History;
  readonly range: Interval;
}): JSX.Element {
  const { group, history, range } = props;
  const { name, members } = group;
  const servers = members.map((member, id) => ({
    ...member,
    id,
    name: shortName(member.id),
    caption: stateText(member),
  }));
  const lanes = members.map(({ id }) => ({
    name: shortName(id),
    spans: history.spansOf(name, id),
  }));
  const states = members.map((member) => `${member.id} is ${member.absence ?? member.role}`);
  return (
    <>
      <Card title="Cluster" note={`${name}, term ${group.term}`} class="ring">
        <Cluster servers={servers} />
      </Card>
      <Card title="Roles and terms" note="thick = leader, hatched = absent" class="roles">
        <Timeline
          model={{ extent: range, lanes }}
          range={range}
          formatTime={clockText}
          label={`Roles over time. At present, ${states.join(', ')}.`}
        />
      </Card>
      <Card title="Servers" note={`commit index ${countText(group.commitIndex)}`} class="servers">
        <Table
          label="Servers"
          columns={['server', 'state', 'term', 'lag, entries', 'lag, time']}
          rows={members.map((member) => [
            member.id,
            <span key="state" class={member.absence === undefined ? '' : 'fault'}>
              {stateText(member)}
              {member.warning && `, ${member.warning}`}
            </span>,
            member.absence === undefined ? member.term : '–',
            countText(member.lagEntries),
            durationText(member.lagMs),
          ])}
        />
      </Card>
    </>
  );
}

/** The drawings have room for five characters, and ids usually differ at their end. */
function shortName(id: string): string {
  return id.length <= 5 ? id : `…${id.slice(-3)}`;
}

function stateText({ role, membership, absence, silentMs }: LiveMember): string {
  const state = silentMs === undefined ? (absence ?? role) : `silent for ${durationText(silentMs)}`;
  if (membership === 'voter') return state;
  return state === 'follower' ? membership : `${state}, ${membership}`;
}

/** Returns one row for each destination. It stays while the group pauses between two ranges. */
function moveRows({ name, moves, plannedMoves, blockedMoves }: LiveGroup): string[][] {
  const remaining = new Map(plannedMoves);
  const destinations = [...remaining.keys(), ...[...moves, ...blockedMoves].map(({ to }) => to)];
  return [...new Set(destinations)].map((to) => {
    const ranges = moves
      .filter((move) => move.to === to)
      .map(({ first, last }) => (first === last ? first : `${first} to ${last}`));
    const blocked = blockedMoves.find((move) => move.to === to);
    let state = ranges.length > 0 ? `moving ${ranges.join(', ')}` : 'waiting';
    if (blocked !== undefined) state = `blocked: ${blocked.reason}`;
    return [name, to, countText(remaining.get(to)), state];
  });
}

export function GroupsPanels(props: {
  readonly frame: LiveFrame;
  readonly selected: LiveGroup;
  readonly onSelect: (name: string) => void;
}): JSX.Element {
  const { groups, otherGroups } = props.frame;
  const moves = groups.flatMap(moveRows);
  const ownRows = groups.map((group) => [
    <button
      key="name"
      type="button"
      class="chip"
      aria-pressed={group.name === props.selected.name}
      onClick={() => props.onSelect(group.name)}
    >
      {group.name}
    </button>,
    <span key="state" class={group.problem === undefined ? '' : 'bad'}>
      {group.problem ?? 'serving'}
    </span>,
    group.members.find(
      ({ role, term, absence }) => role === 'leader' && term === group.term && !absence,
    )?.id ?? '–',
    countText(group.canLose),
    countText(group.shardCount),
    countText(group.keyCount),
  ]);
  const otherRows = otherGroups.map((name) => [name, 'not in this process', '–', '–', '–', '–']);
  return (
    <>
      <Card title="Groups" note="select one to see its servers" class="half">
        <Table
          label="Groups"
          columns={['group', 'state', 'leader', 'can lose', 'shards', 'keys']}
          rows={[...ownRows, ...otherRows]}
        />
      </Card>
      <Card title="Moves" class="half">
        {moves.length === 0 ? (
          <p class="muted">No shards are moving.</p>
        ) : (
          <Table label="Moves" columns={['from', 'to', 'shards left', 'state']} rows={moves} />
        )}
      </Card>
    </>
  );
}
