#!/bin/sh
logger "now $3"
