// The login form. It covers the page and leaves it intact, so a draft survives a new login.

import {basic, call, hasCredentials, Reason, setCredentials} from './api.js';
import {byId, notice, update} from './dom.js';
import {hold} from './poll.js';

const dialog = byId('login'), name = byId('login-name'), password = byId('login-password'), message = byId('login-message');

// logIn shows the form until the server accepts a login, and returns the GetSessionResponse.
export function logIn() {
  update(message, hasCredentials() && notice('info', 'Your login is no longer valid.'));
  setCredentials(null);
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
      setCredentials(credentials);
      password.value = '';
      dialog.onclose = null;
      dialog.close();
      hold('login', false);
    };
  });
}

// logOut reloads the page, which also drops everything that the user has seen.
export function logOut() {
  setCredentials(null);
  location.reload();
}
