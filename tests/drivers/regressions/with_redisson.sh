#!/bin/sh
# Runs the Java driver $1 with the libraries of the shipped Redisson driver.
drivers=$(cd ../../../scenarios/drivers && pwd)
CLASSPATH="$drivers/java/packages/redisson/*" exec sh "$drivers/java/launch.sh" "$PWD/$1"
