// The frame of the console: navigation, shortcuts, and the state of the connection.

import {activity} from './activity.js';
import {call, Failure, Reason} from './api.js';
import {showHealth} from './banner.js';
import {showName} from './bytes.js';
import {cluster} from './cluster.js';
import {locks, mailboxes, services, transactions} from './coordination.js';
import {byId, data, h, svg, update} from './dom.js';
import {createItem} from './editor.js';
import {keys} from './keys.js';
import {logIn, logOut, restart} from './login.js';
import {overview} from './overview.js';
import {hold, isHeld, poll} from './poll.js';
import {record, recordData, recordSurvey} from './samples.js';
import {can, session, setClock, setSession} from './session.js';
import {recall} from './storage.js';

// A view is a function that returns an element, and keeps it current until its signal aborts.
const views = [
  {id: 'overview', title: 'Overview', build: overview, icon: 'M2 13h12M3 10l3-4 3 2 4-5'},
  {id: 'activity', title: 'Activity', build: activity, icon: 'M9 1.5L3.5 9H8l-1 5.5L12.5 7H8z'},
  {id: 'keys', title: 'Keys', build: keys, icon: 'M7.2 8.8a3 3 0 1 0 .1.1L13.5 2.5M11 5l2 2'},
  {id: 'locks', title: 'Locks', build: locks, icon: 'M3.5 7h9v7h-9zM5.5 7V4.5a2.5 2.5 0 0 1 5 0V7'},
  {id: 'mailboxes', title: 'Mailboxes', build: mailboxes, icon: 'M2 3.5h12v9H2zM2 4l6 5 6-5'},
  {id: 'transactions', title: 'Transactions', build: transactions, icon: 'M2.5 5h11L11 2.5M13.5 11h-11L5 13.5'},
  {id: 'services', title: 'Services', build: services, icon: 'M2.5 2.5h11v4.5h-11zM2.5 9h11v4.5h-11zM5 4.75h.1M5 11.25h.1'},
  {id: 'cluster', title: 'Cluster', build: cluster, icon: 'M6 2h4v4H6zM1.5 10h4v4h-4zM10.5 10h4v4h-4zM7 6l-3 4M9 6l3 4M5.5 12h5'},
];

const links = views.map(view => h('a', {href: `#${view.id}`},
  svg('svg', {viewBox: '0 0 16 16', 'aria-hidden': 'true'}, svg('path', {d: view.icon})), view.title));
byId('nav').append(...links);

let mounted = null; // the AbortController of the current view

function showView() {
  const view = views.find(v => `#${v.id}` === location.hash) ?? views[0];
  links.forEach((link, i) => link.setAttribute('aria-current', views[i] === view ? 'page' : 'false'));
  update(byId('title'), view.title);
  document.title = `${view.title} · WeensyDB`;
  if (!session) return;
  const hadFocus = byId('view').contains(document.activeElement);
  mounted?.abort();
  mounted = new AbortController();
  byId('view').replaceChildren(view.build(mounted.signal));
  if (hadFocus) byId('title').focus();
}

// go shows a view at once, without the delay of a hashchange event.
function go(id) {
  if (location.hash !== `#${id}`) history.pushState(null, '', `#${id}`);
  showView();
  byId('title').focus();
}

let described = ''; // the session for which the view was built
let conditions = []; // of the server's health, one for each cause; empty while it does not answer

function useSession({conditions: _, causes = [], time, ...response}) {
  conditions = causes;
  setClock(time);
  const description = JSON.stringify(response);
  if (description === described) return;
  described = description;
  setSession(response);
  const node = session.shard === undefined ? `Node ${session.node}` : `Shard ${session.shard}, node ${session.node}`;
  update(byId('server'), `${session.node ? node : session.cache ? 'Cache' : 'Single node'} · version ${session.version}`);
  update(byId('user'), session.user && [data(showName(session.user)), ` · ${session.rights.join(', ')}`]);
  showView();
}

let trouble = null; // the Failure of the latest heartbeat

function showState() {
  showHealth(trouble, conditions);
  update(byId('pause'), isHeld('paused') ? 'Resume' : 'Pause');
}

let surveying = false;

async function sampleStatus() {
  const status = call('StatusService/GetStatus', {}, {timeout: 3000});
  if (!session.node) return record(await status);
  if (!surveying) poll(new AbortController().signal, 2000, sampleLoad);
  surveying = true;
  try {
    recordData(await status);
  } catch (error) {
    recordData(null);
    throw error;
  }
}

// sampleLoad has a loop of its own, because it works during an outage, and waits for silent nodes.
async function sampleLoad() {
  try {
    if (can('read')) recordSurvey(await call('StatusService/GetCluster'));
  } catch (error) {
    if (!(error instanceof Failure)) throw error; // the heartbeat reports a lost connection
  }
}

// heartbeat follows the user's rights, and collects the samples of the charts in every view.
async function heartbeat() {
  try {
    const response = await call('StatusService/GetSession', {}, {timeout: 5000}).catch(error => {
      conditions = [];
      if (error.reason !== Reason.unauthenticated) throw error;
      return logIn();
    });
    if (session && session.user !== response.user) await restart();
    useSession(response);
    byId('sign-out').hidden = !recall('credentials');
    if (conditions.length > 0) showState(); // without a leader, the next call is slow
    if (can('read')) await sampleStatus();
    trouble = null;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    trouble = error;
  }
  showState();
}

function togglePause() {
  hold('paused', !isHeld('paused'));
  showState();
}

const shortcuts = {
  '/': () => {
    if (!byId('search')) go('keys');
    byId('search')?.focus();
    byId('search')?.select();
  },
  n: () => can('write') && createItem(),
  p: togglePause,
  '?': () => byId('help').showModal(),
  ...Object.fromEntries(views.map((view, i) => [i + 1, () => go(view.id)])),
};

document.addEventListener('keydown', event => {
  const typing = event.target.matches('input, textarea, select');
  if (typing && event.key === 'Escape' && event.target.id === 'search') byId('title').focus();
  if (typing || !session || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]') || !shortcuts[event.key]) return;
  event.preventDefault();
  shortcuts[event.key]();
});
document.addEventListener('click', event => event.target.closest('[aria-disabled=true]') && event.stopPropagation(), {capture: true});
window.addEventListener('hashchange', showView);
byId('skip').onclick = () => byId('title').focus();
byId('pause').onclick = togglePause;
byId('sign-out').onclick = logOut;
byId('show-help').onclick = shortcuts['?'];
byId('close-help').onclick = () => byId('help').close();

showView();
poll(new AbortController().signal, 1000, heartbeat);
