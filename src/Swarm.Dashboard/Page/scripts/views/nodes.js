// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { h } from '../dom.js';
import { byName, bytes, count, number, processors } from '../format.js';
import { nodeState } from '../model/states.js';
import { badge, cpuUsage, heading, memoryUsage, stateOf } from '../parts/basics.js';
import { table } from '../parts/table.js';
import { to } from '../router.js';

const columns = [
  { title: 'Name', sort: (node) => node.name, cell: (node) => h('a', { href: to('nodes', node.id) }, node.name) },
  { title: 'State', sort: (node) => nodeState(node).text, cell: (node) => stateOf(nodeState(node)) },
  { title: 'Role', sort: (node) => node.role, cell: (node) => roleOf(node) },
  {
    title: 'Tasks', number: true, descending: true,
    sort: (node) => app.cluster.tasksOn(node.id).length, cell: (node) => node.state !== 'down' && number(app.cluster.tasksOn(node.id).length),
  },
  {
    title: 'CPU', descending: true,
    sort: (node) => (app.cluster.usageOf(node.id)?.cpus ?? 0) / (node.cpus || 1),
    cell: (node) => node.state === 'ready'
      && (cpuUsage(app.cluster.usageOf(node.id), node.cpus) ?? (node.cpus > 0 && h('span', { class: 'muted' }, processors(node.cpus)))),
  },
  {
    title: 'Memory', descending: true,
    sort: (node) => (app.cluster.usageOf(node.id)?.memoryBytes ?? 0) / (node.memoryBytes || 1),
    cell: (node) => node.state === 'ready' && (memoryUsage(app.cluster.usageOf(node.id), node.memoryBytes)
      ?? (node.memoryBytes > 0 && h('span', { class: 'muted' }, bytes(node.memoryBytes)))),
  },
  { title: 'Address', sort: (node) => node.address ?? '', cell: (node) => node.address },
  { title: 'Version', sort: (node) => node.version ?? '', cell: (node) => node.version },
];

/** Shows a node's role. */
export function roleOf(node) {
  const role = node.isLeader ? badge('leader', 'accent') : node.role;
  return node.nextRole ? [role, h('span', { class: 'muted' }, ` → ${node.nextRole}`)] : role;
}

/** Renders the node list. */
export function nodesView() {
  const nodes = [...app.cluster.nodes.values()].sort((a, b) => byName(a.name, b.name));
  const managers = nodes.filter((node) => node.role === 'manager').length;
  return {
    title: 'Nodes',
    content: [
      heading({ title: 'Nodes', words: `${count(managers, 'manager')} and ${count(nodes.length - managers, 'worker')}.` }),
      h('div', { class: 'panel' }, table('nodes', 'Nodes', columns, nodes)),
    ],
  };
}
