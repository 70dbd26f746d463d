// SPDX-License-Identifier: Apache-2.0
// Chooses tabs based on the features in use.

const containerTabs = [['', 'Cluster', 'cluster'], ['stacks', 'Stacks', 'stacks'], ['services', 'Services', 'services'], ['nodes', 'Nodes', 'nodes']];
const maxMainTabs = 4;

/** Returns whether the cluster is an application: it has work, and runs neither containers nor processes. */
export const isApplication = (cluster, features) =>
  Boolean(features.queues || features.keys) && [...cluster.services.values()].every((service) => service.isInProcess);

/** Gets the work pages as [name, title, icon] tuples. */
export const workTabs = ({ queues, schedules, keys }, first) => [
  [first, 'Overview', 'cluster'],
  queues && ['queues', 'Queues', 'services'],
  queues && ['failures', 'Failures', 'warning'],
  schedules && ['schedules', 'Schedules', 'clock'],
  keys && ['keys', 'Keys', 'key'],
  ['hosts', 'Hosts', 'nodes'],
].filter(Boolean);

/** Gets the always-visible tabs and the overflow tabs. */
export function findTabs(cluster, features) {
  const objects = [['networks', 'Networks'], ['secrets', 'Secrets'], ['volumes', 'Volumes']];
  const sandboxes = features.sandboxes && ['sandboxes', 'Sandboxes'];
  if (!isApplication(cluster, features)) {
    return { main: containerTabs, others: [(features.queues || features.keys) && ['work', 'Work'], sandboxes, ...objects, ['changes', 'Changes']].filter(Boolean) };
  }
  const hasServices = cluster.services.size > 0;
  const all = [
    ...workTabs(features, ''), hasServices && containerTabs[2], sandboxes,
    ...objects.filter(([name]) => features[name]), hasServices && ['changes', 'Changes'],
  ].filter(Boolean);
  const count = Math.min(maxMainTabs, all.filter(([, , picture]) => picture).length);
  return { main: all.slice(0, count), others: all.slice(count) };
}
