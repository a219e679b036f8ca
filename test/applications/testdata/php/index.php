<?php
if (!session_start()) {
    http_response_code(503);
    exit;
}
if ($_GET['do'] == 'login') {
    $_SESSION = ['user' => 'Ann', 'items' => 0];
}
usleep(50000);
if ($_GET['do'] == 'add' && isset($_SESSION['user'])) {
    $_SESSION['items']++;
}
echo $_SESSION['user'] ?? 'nobody', ' ', $_SESSION['items'] ?? 0;
