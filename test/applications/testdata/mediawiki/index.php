<?php
// An entry point like MediaWiki's own, which keeps a cart in the wiki's session.
define('MW_CONFIG_FILE', __DIR__ . '/config.php');
require '/usr/local/share/mediawiki/includes/WebStart.php';

$session = RequestContext::getMain()->getRequest()->getSession();
if ($_GET['do'] == 'login') {
    $session->persist();
    $session->setUser(User::newFromName('Ann'));
    $session->set('items', 0);
}
$user = $session->getUser();
usleep(50000);
if ($_GET['do'] == 'add' && $user->isRegistered()) {
    $session->set('items', $session->get('items') + 1);
}
$session->save();
echo $user->isRegistered() ? $user->getName() : 'nobody', ' ', $session->get('items', 0);
