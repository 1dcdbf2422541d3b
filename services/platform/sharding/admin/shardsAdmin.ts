/**
 * The admin commands of a sharded cluster, available on any process. They report slot ownership,
 * and preview or change the plan. Every command ends within a bounded time, whichever groups are
 * down. `shardsProcedure.ts` is their client.
 */

import { isSameAddress } from '../../../../actors/transport/address.js';
import type { ShardVerdict } from '../shards/controlCommands.js';
import { isForeignPlan } from '../shards/identity/groupIdentity.js';
import { planErrors } from '../shards/planErrors.js';
import type { ShardsEvent } from '../shards/planning/nextConfiguration.js';
import { addressesOf, isGroupLost, type ShardConfiguration } from '../shards/shardConfiguration.js';
import {
  type ClusterAccess,
  type ClusterSurvey,
  fetchGroupState,
  mapConcurrently,
  openGroup,
  responseTimeoutMs,
  surveyCluster,
  withTimeout,
} from './fetchGroupStates.js';
import { fetchGroupDirectory, type GroupDirectory } from './groupDirectory.js';
import { voterAddressesIn } from './hostedGroupIdentities.js';
import { type MovesPreview, previewMoves } from './movePreview.js';
import { decodePlanRequest, type PlanRequest, planEventFor, silentGroups } from './planRequests.js';
import { isPlanned, type ShardsReport, shardsReport } from './shardsReport.js';

export interface ShardsAdminOptions extends ClusterAccess {
  /** The name of the cluster's first group, which creates the first plan. */
  readonly firstGroup: string;
}

type Callback<T> = (error: string | undefined, result?: T) => void;

export class ShardsAdmin {
  readonly #options: ShardsAdminOptions;

  constructor(options: ShardsAdminOptions) {
    this.#options = options;
  }

  /** The handlers of RAFTCHART SHARDS, GROUPS, PLAN and PREVIEW. Requests are JSON. */
  readonly commands = {
    shards: (done: Callback<ShardsReport>) => this.report((report) => done(undefined, report)),
    groups: (done: Callback<GroupDirectory>) =>
      fetchGroupDirectory(this.#options, (directory) => done(undefined, directory)),
    plan: (text: string, done: Callback<ShardConfiguration>) => {
      const request = decodePlanRequest(text, this.#options.firstGroup);
      if (typeof request === 'string') done(request);
      else this.change(request, done);
    },
    preview: (text: string, done: Callback<MovesPreview>) => {
      const request = decodePlanRequest(text, this.#options.firstGroup);
      if (typeof request === 'string') done(request);
      else this.preview(request, done);
    },
  };

  report(done: (report: ShardsReport) => void): void {
    surveyCluster(this.#options, (survey) => done(this.#reportOf(survey)));
  }

  /** Validates and applies a change of the plan. `done` receives the new plan. */
  change(request: PlanRequest, done: Callback<ShardConfiguration>): void {
    surveyCluster(this.#options, (survey) =>
      this.#validate(request, survey, (event) => {
        if (typeof event === 'string') done(event);
        else if (event.type === 'join') this.#submitJoin(event, survey, done);
        else this.#submit(event, survey.plan, done);
      }),
    );
  }

  /** Validates a change of the plan, and reports the moves that it would cause. */
  preview(request: PlanRequest, done: Callback<MovesPreview>): void {
    surveyCluster(this.#options, (survey) => {
      if (isPlanned(this.#reportOf(survey), request))
        return previewMoves(this.#options, survey, undefined, done);
      this.#validate(request, survey, (event) => {
        if (typeof event === 'string') done(event);
        else previewMoves(this.#options, survey, event, done);
      });
    });
  }

  /** Applies a change of the plan without validating it first. */
  changeUnchecked(event: ShardsEvent, done: Callback<ShardConfiguration>): void {
    this.#submit(event, this.#options.plan(), done);
  }

  #reportOf({ plan, responses }: ClusterSurvey): ShardsReport {
    const { clock, codec } = this.#options;
    return { ...shardsReport(plan, responses, clock.wallMs()), slotCount: codec.slotCount };
  }

  /** Submits a join. Adds the first group's addresses to the plan if missing, for new groups. */
  #submitJoin(
    event: Extract<ShardsEvent, { type: 'join' }>,
    { plan, responses }: ClusterSurvey,
    done: Callback<ShardConfiguration>,
  ): void {
    const { firstGroup } = this.#options;
    const response = responses.get(firstGroup);
    const members = response && 'status' in response ? response.members : undefined;
    if (members === undefined || addressesOf(plan, firstGroup).length > 0)
      return this.#submit(event, plan, done);
    const groups = { [firstGroup]: voterAddressesIn(members) };
    if (plan.number === 0)
      return this.#submit({ ...event, groups: { ...groups, ...event.groups } }, plan, done);
    // This fails harmlessly if the first group's leader has just recorded the addresses.
    this.#submit({ type: 'locate', groups }, plan, () => this.#submit(event, plan, done));
  }

  #submit(event: ShardsEvent, plan: ShardConfiguration, done: Callback<ShardConfiguration>): void {
    const { codec } = this.#options;
    const command = codec.order({ order: 'plan', event });
    const triedGroups = new Set<string>();
    const sendTo = (planner: string): void => {
      triedGroups.add(planner);
      const client = openGroup(this.#options, plan, planner);
      client.execute(command, (outcome) => {
        client.close();
        if (outcome.type !== 'done') {
          const effectNote =
            outcome.type === 'unknown' ? '; the plan may or may not have changed' : '';
          return done(planErrors.plannerUnreachable(planner, outcome.reason + effectNote));
        }
        const result = codec.readAnswer(outcome.value) as ShardVerdict | undefined;
        if (result === undefined) return done(codec.readError(outcome.value));
        if (result.verdict === 'planned') return done(undefined, result.configuration);
        if (result.verdict !== 'notPlanned') return done(`${planner} returned no plan`);
        // Avoid a redirect loop: while the planner changes, two groups may each name the other.
        if (result.planner === undefined || triedGroups.has(result.planner))
          return done(result.reason);
        sendTo(result.planner);
      });
    };
    sendTo(planChangeRecipient(event, plan) ?? this.#options.firstGroup);
  }

  /** Validates a request. `done` receives the event for the planner, or an error message. */
  #validate(
    request: PlanRequest,
    survey: ClusterSurvey,
    done: (event: ShardsEvent | string) => void,
  ): void {
    const { ownGroup, firstGroup } = this.#options;
    const silent = silentGroups(survey);
    if (survey.plan.number === 0 && silent.length > 0)
      return done(planErrors.groupUnreachable(ownGroup));
    if (survey.plan.number === 0 && ownGroup !== firstGroup) {
      const remedy = 'connect to a process of a group that has';
      return done(`this process belongs to ${ownGroup}, which has not joined yet; ${remedy}`);
    }
    const event = planEventFor(request, survey);
    if (typeof event === 'string') return done(event);
    const planner = planChangeRecipient(event, survey.plan) ?? firstGroup;
    if (silent.includes(planner))
      return done(`${planErrors.groupUnreachable(planner)}, since it holds the plan`);
    const onChecked = (errors: readonly (string | undefined)[]) =>
      done(errors.find((error) => error !== undefined) ?? event);
    if (event.type === 'join') {
      return mapConcurrently(
        Object.entries(event.groups),
        ([name, servers], onError) => this.#validateJoin(name, servers, survey, onError),
        onChecked,
      );
    }
    if (event.type !== 'limit' || event.bytesPerSecond === 0) return done(event);
    const respondingGroups = [...survey.responses.keys()].filter((name) => !silent.includes(name));
    mapConcurrently(
      respondingGroups,
      (name, onError) => this.#checkLimitSupport(name, survey, onError),
      onChecked,
    );
  }

  #validateJoin(
    name: string,
    servers: readonly string[],
    { plan, responses }: ClusterSurvey,
    done: (error: string | undefined) => void,
  ): void {
    const isActive = Object.hasOwn(plan.groups, name);
    const plannedServers = addressesOf(plan, name);
    const isListed = (address: string) => servers.some((other) => isSameAddress(other, address));
    // Skip validation for a lost or already joined group. The planner gives a better error.
    if (isGroupLost(plan, name) || (isActive && plannedServers.some(isListed)))
      return done(undefined);
    const client = this.#options.openAt(name, servers);
    fetchGroupState(this.#options, { name, client, timeoutMs: responseTimeoutMs }, (response) => {
      client.close();
      const groupLabel = `${name} at ${servers.join(', ')}`;
      const member = responses.get(name);
      if (isActive) {
        const [founding, memberFounding] = [response, member].map((state) =>
          state !== undefined && 'status' in state ? state.members?.founding : undefined,
        );
        if (founding !== undefined && founding === memberFounding) return done(undefined);
        return done(`the cluster has another ${name}, at ${plannedServers.join(', ')}`);
      }
      // A new group of machines reports its status to the store, but cannot count keys.
      const isForeign =
        'error' in response
          ? response.isForeign
          : response.status.plan.number === 0 && Number.isNaN(response.keys);
      if (isForeign === true) {
        const remedy = 'start all groups with the same --machines, or all without';
        return done(`${groupLabel} hosts another service, or its release is too old; ${remedy}`);
      }
      if ('error' in response)
        return done(
          planErrors.groupUnreachable(groupLabel, 'start its servers first, under that name'),
        );
      if (isForeignPlan(response.status.plan, plan))
        return done(`${groupLabel} belongs to another cluster; a group joins with empty folders`);
      if (response.status.owned.length === 0) return done(undefined);
      if (member !== undefined && plan.number > 0)
        return done(`${name} is being removed; "raftchart shards cancel" keeps it`);
      done(`${groupLabel} has slots already; a group joins without any`);
    });
  }

  /**
   * Fails if a group's leader runs a release too old to obey a rate limit. This is detected with a
   * query for slot sizes, which such a release does not support either.
   */
  #checkLimitSupport(
    name: string,
    { plan }: ClusterSurvey,
    done: (error: string | undefined) => void,
  ): void {
    const client = openGroup(this.#options, plan, name);
    const finish = withTimeout<string>(this.#options.clock, responseTimeoutMs, (error) => {
      client.close();
      done(error);
    });
    const { codec } = this.#options;
    client.query(codec.sizesQuery([{ first: 0, last: 0 }]), (outcome) => {
      const isTooOld = outcome.type === 'done' && codec.readSizes(outcome.value) === undefined;
      finish(isTooOld ? `${name} runs a release without rate limits; upgrade it first` : undefined);
    });
  }
}

/**
 * Returns the group that should receive a plan change. Normally this is the planner, the group that
 * holds the plan. If the change declares the planner lost, returns the planner's successor.
 */
function planChangeRecipient(
  event: ShardsEvent,
  { planner, groups }: ShardConfiguration,
): string | undefined {
  if (planner === undefined || event.type !== 'lose') return planner;
  const candidates = [planner, ...Object.keys(groups), ...(event.reinstate ?? [])];
  return candidates.find((name) => !event.groups.includes(name)) ?? planner;
}
