#!/usr/bin/env bash
# Lets a stable rustdoc write JSON. Setting this variable for Cargo instead would rerun build scripts and recompile most dependencies.
RUSTC_BOOTSTRAP=1 exec rustdoc "$@"
