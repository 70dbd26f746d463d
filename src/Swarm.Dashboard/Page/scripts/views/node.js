// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { h } from '../dom.js';
import { bytes, count, processors } from '../format.js';
import { isApplication } from '../model/pages.js';
import { nodeState } from '../model/states.js';
import { openAction } from '../parts/action.js';
import { facts, heading, panel, stateOf, subtabs } from '../parts/basics.js';
import { logPanel } from '../parts/log.js';
import { nodeData } from '../parts/nodeData.js';
import { taskTable } from '../parts/tasks.js';
import { usagePanel } from '../parts/usage.js';
import { to } from '../router.js';
import { missing } from './missing.js';
import { roleOf } from './nodes.js';


/** Renders the node page: machine details and tasks, stored data, or task logs. */
export function nodeView([id, tab = '']) {
  const path = isApplication(app.cluster, app.features) ? { title: 'Hosts', address: '#/hosts' } : { title: 'Nodes', address: '#/nodes' };
  const node = app.cluster.nodes.get(id);
  if (!node) return missing('node', path);
  const tasks = app.cluster.tasksOn(id);
  return {
    title: node.name,
    content: [
      heading({
        path, title: node.name, words: [stateOf(nodeState(node)), node.problem && ` ${node.problem}`], actions: app.access.canChange && actions(node),
      }),
      subtabs('Node sections', ['nodes', id], tab, [['', 'Tasks'], ['data', 'Data'], ['logs', 'Logs']]),
      tab === 'logs' ? logPanel({ node: id }) : tab === 'data' ? nodeData(id) : [
        h('div', { class: 'columns', key: 'facts' },
          panel('Machine', facts([
            ['Role', roleOf(node)],
            ['Drain', node.drainDeadline && `Tasks keep running until their replacements are ready, or until ${new Date(node.drainDeadline).toLocaleString()} at the latest.`],
            ['Waiting for', node.drainDeadline && obstacles(tasks)],
            ['Address', node.address],
            ['CPUs', node.cpus > 0 && processors(node.cpus)],
            ['Memory', node.memoryBytes > 0 && bytes(node.memoryBytes)],
            ['Platform', node.platform],
            ['Version', node.version],
            ['Labels', node.labels],
            ['ID', h('span', { class: 'mono' }, node.id)],
          ])),
          usagePanel(app.cluster, id, node)),
        h('section', { class: 'panel', key: 'tasks' },
          h('header', null, h('h2', null, count(tasks.length, 'task'))), taskTable('node-tasks', tasks, { hasNode: false })),
      ],
    ],
  };
}

function obstacles(tasks) {
  const services = [...new Set(tasks.map((task) => app.cluster.services.get(task.service)))].filter((service) => service?.reason);
  return services.length > 0 && services.map(({ id, name, reason }) => h('p', null, h('a', { href: to('services', id) }, name), `: ${reason}`));
}

function actions(node) {
  const button = (kind, text) => h('button', {
    type: 'button', key: kind, onclick: () => openAction({ kind, id: node.id }, `${text} ${node.name}?`),
  }, text);
  const isManager = (node.nextRole ?? node.role) === 'manager';
  return [
    node.availability !== 'active' && button('activate', 'Activate'),
    node.availability === 'active' && button('pause', 'Pause'),
    node.availability !== 'drain' && button('drain', 'Drain'),
    isManager ? button('demote', 'Demote') : button('promote', 'Promote'),
  ];
}
