/** Says in a server's status which version is active, and what a version with `before` awaits. */
import type {
  ServerVersions,
  VersionStatus,
  VersionsByServer,
} from '../../../../actors/versionStatus.js';

/** Returns the status of a server that knows nothing of the other members. */
export function serverStatus(own: ServerVersions): VersionStatus {
  const { active, deployed, oldestNeeded } = own;
  const parts = [
    active > 0 && `version ${active} is active`,
    deployed > active && `this server has the code of version ${deployed}`,
    oldestNeeded < active && `this server still needs version ${oldestNeeded}`,
  ];
  return { ...own, summary: parts.filter((part) => part !== false).join('; ') };
}

/** Returns the status of a leader that has polled `servers`. */
export function leaderStatus(
  own: ServerVersions,
  servers: VersionsByServer,
  isAutomatic: boolean,
  blockedBy: string | undefined,
): VersionStatus {
  const { active, deployed } = own;
  const isUpgraded = active === deployed;
  const isBehind = (it: ServerVersions | undefined): boolean =>
    isUpgraded ? (it?.oldestNeeded ?? 0) < deployed : it?.deployed !== deployed;
  const names = [...servers.keys()].filter((id) => isBehind(servers.get(id))).join(', ');
  const canRemoveBefore = isUpgraded && names === '' && !isBehind(own);
  let next = `version ${deployed} is ${isAutomatic ? 'being checked' : 'ready for upgrade()'}`;
  if (canRemoveBefore) next = '`before` can be removed';
  else if (isUpgraded) next = `keep \`before\` for ${names || 'the leader'}`;
  else if (names !== '') next = `version ${deployed} waits for its code on ${names}`;
  const summary = `version ${active} is active; ${blockedBy ?? next}`;
  return { ...own, canRemoveBefore, ...(blockedBy && { blockedBy }), summary };
}
