// SPDX-License-Identifier: Apache-2.0
// Starts the page, and draws it after each change.

import { app } from './app.js';
import { h, render } from './dom.js';
import { follow } from './live.js';
import { empty } from './parts/basics.js';
import { listenForSlash } from './parts/find.js';
import { hideTip } from './parts/tip.js';
import { onRefresh, refresh, refreshLater } from './refresh.js';
import { route } from './router.js';
import { onSignOut } from './session.js';
import { changesView } from './views/changes.js';
import { clusterView } from './views/cluster.js';
import { missing } from './views/missing.js';
import { nodeView } from './views/node.js';
import { nodesView } from './views/nodes.js';
import { networksView, secretsView, volumesView } from './views/objects.js';
import { serviceView } from './views/service.js';
import { servicesView } from './views/services.js';
import { stackView, stacksView } from './views/stacks.js';
import { taskView } from './views/task.js';
import { topView } from './views/top.js';
import { allWorkView, workView } from './views/work.js';

const timeInterval = 10_000;
const main = document.getElementById('main');
let current = route();
let hasNewPage = false;

onRefresh(() => {
  const { title, content } = app.cluster.isLoaded ? view(current) : { title: 'Connecting', content: empty('Waiting for the state of the cluster…') };
  document.title = `${title} · Swarm`;
  render(document.getElementById('top'), topView(current.name));
  render(main,
    app.cluster.problem && h('p', { key: 'problem', class: 'panel error', role: 'alert' }, app.cluster.problem),
    h('div', { key: pageOf(current), class: 'page' }, content));
  if (hasNewPage) {
    hasNewPage = false;
    scrollTo(0, 0);
    main.querySelector('h1')?.focus({ preventScroll: true });
  }
});

addEventListener('hashchange', () => {
  const next = route();
  // The parts of one page keep the focus and the scroll position.
  hasNewPage = pageOf(next) !== pageOf(current);
  current = next;
  hideTip();
  refresh();
});
listenForSlash();
onSignOut(() => location.reload());
setInterval(refreshLater, timeInterval); // Texts such as "3 min ago" change.
follow();
refresh();

function pageOf({ name, parts }) {
  return `${name}/${parts[0] ?? ''}`;
}

function view({ name, parts }) {
  if (name === '') return clusterView();
  if (name === 'services') return parts.length > 0 ? serviceView(parts) : servicesView();
  if (name === 'nodes') return parts.length > 0 ? nodeView(parts) : nodesView();
  if (name === 'stacks') return parts.length > 0 ? stackView(parts) : stacksView();
  if (name === 'work') return parts.length > 0 ? workView(parts) : allWorkView();
  if (name === 'networks') return networksView();
  if (name === 'secrets') return secretsView();
  if (name === 'volumes') return volumesView();
  if (name === 'changes') return changesView();
  if (name === 'tasks' && parts.length > 0) return taskView(parts);
  return missing('page', { title: 'Cluster', address: '#/' });
}
