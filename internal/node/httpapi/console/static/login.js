// The login form. It covers the page and leaves it intact, so a draft survives a new login.

import {basic, call, Reason} from './api.js';
import {byId, notice, update} from './dom.js';
import {hold} from './poll.js';
import {forgetAll, recall, remember} from './storage.js';

const dialog = byId('login'), name = byId('login-name'), password = byId('login-password'), message = byId('login-message');

// logIn shows the form until the server accepts a login, and returns the GetSessionResponse.
export function logIn() {
  update(message, recall('credentials') && notice('info', 'Your login is no longer valid.'));
  forgetAll();
  hold('login', true);
  byId('login-insecure').hidden = isSecureContext;
  dialog.showModal();
  dialog.onkeydown = event => void (event.key === 'Escape' && event.preventDefault()); // cancel cannot always be prevented
  dialog.oncancel = event => event.preventDefault();
  dialog.onclose = () => dialog.showModal();
  return new Promise(resolve => {
    byId('login-form').onsubmit = async event => {
      event.preventDefault();
      const credentials = basic(name.value, password.value);
      update(message);
      try {
        resolve(await call('StatusService/GetSession', {}, {credentials}));
      } catch (error) {
        update(message, notice('error', error.reason === Reason.unauthenticated ? 'Wrong user name or password.' : error.message));
        password.focus();
        return password.select();
      }
      remember('credentials', credentials);
      password.value = '';
      dialog.onclose = null;
      dialog.close();
      hold('login', false);
    };
  });
}

// restart drops everything that the user has seen or typed. It removes the editor before it reloads the page,
// because the browser would otherwise offer to keep the draft. Its promise never settles.
export function restart() {
  hold('restart', true);
  document.body.hidden = true; // a call in progress may still update it
  byId('editor')?.remove();
  location.reload();
  return new Promise(() => {});
}

export function logOut() {
  forgetAll();
  restart();
}
