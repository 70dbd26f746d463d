// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { byName, count, number } from '../format.js';
import { overloads } from '../model/jobs.js';
import { nodeState } from '../model/states.js';
import { severityOf } from '../model/summary.js';
import { heading, stateOf } from '../parts/basics.js';
import { hostLink, workLink } from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { roleOf } from './nodes.js';

const maxNames = 8;

/** Renders hosts and their workloads. */
export function hostsView() {
  return {
    title: 'Hosts',
    section: 'hosts',
    content: [
      heading({ title: 'Hosts', words: 'What each host is running, and whether its thread pool, CPU, memory or disk is a bottleneck.' }),
      h('div', { class: 'panel work' }, hostTable(fromLeader('hosts'))),
    ],
  };
}

/** Shows the nodes, problems first. `hosts` is the response containing their leases. */
export function hostTable(hosts, limit) {
  const leases = new Map(hosts.error ? [] : hosts.data?.map((host) => [host.node, host]));
  const isKnown = hosts.data && !hosts.error;
  const rows = [...app.cluster.nodes.values()].map((node) => ({ ...node, lease: leases.get(node.id) }))
    .map((row) => ({ ...row, health: healthOf(row, isKnown) }))
    .sort((a, b) => severityOf(a.health) - severityOf(b.health) || byName(a.name, b.name));
  return table('hosts', 'Hosts', [
    { title: 'Host', sort: (row) => row.name, cell: (row) => hostLink(row.id) },
    { title: 'State', sort: (row) => severityOf(row.health), cell: (row) => stateOf(row.health) },
    { title: 'Role', cell: roleOf },
    { title: 'Running', cell: (row) => isKnown ? running(row) : h('span', { class: 'muted' }, hosts.error ? 'unknown' : '…') },
    !limit && { title: 'Address', cell: (row) => row.address },
  ].filter(Boolean), rows.slice(0, limit));
}

function healthOf(node, isKnown) {
  const state = nodeState(node);
  if (state.kind !== 'good') return state;
  if (node.problem) return { kind: 'busy', text: node.problem };
  if (!isKnown) return app.cluster.problem ? { kind: 'busy', text: 'unknown' } : state;
  if (!node.lease) return { kind: 'idle', text: 'no lease, not receiving work' };
  if (node.lease.overload) return { kind: 'busy', text: overloads[node.lease.overload] ?? 'overloaded' };
  return node.lease.state === 'running' ? { kind: 'good', text: 'healthy' } : { kind: 'busy', text: node.lease.state };
}

function running(node) {
  const work = Object.entries(node.lease?.running ?? {}).sort(([a], [b]) => byName(a, b));
  const tasks = app.cluster.tasksOn(node.id).length;
  const parts = [
    ...work.slice(0, maxNames).map(([id, claims]) => h('span', { class: 'nowrap' }, !id.startsWith('leader/') && `${number(claims)} `, workLink(id))),
    work.length > maxNames && `${work.length - maxNames} more`,
    tasks > 0 && count(tasks, 'task'),
  ].filter(Boolean);
  return parts.length === 0 ? h('span', { class: 'muted' }, 'nothing') : h('span', { class: 'runs' }, parts.map((part, i) => [i > 0 && ', ', part]));
}
