#!/bin/sh
stat -c "%n %a" /start.sh /etc/app/key.txt
cat /etc/app/key.txt
exec probe
