#!/usr/bin/env bash
# WordPress: an install, content, the conversion to a network, and a site that is deleted again.
# shellcheck source=test/apps/testdata/driver.sh
. "${0%/*}/../driver.sh"

wordpress=$("$testenv/tool.sh" wordpress)
mkdir -p content/{themes,plugins}
for step in install write convert sites; do
  php -d allow_url_fopen=0 -d disable_functions=mail,fsockopen,stream_socket_client,curl_exec "$here/steps.php" "$wordpress" "$step"
done
