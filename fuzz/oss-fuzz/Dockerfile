# Copyright the modelfuzz authors. Licensed under the Apache License, Version 2.0:
# http://www.apache.org/licenses/LICENSE-2.0
#
# Builds the fuzz targets for OSS-Fuzz. Use the same repository as in project.yaml.
FROM gcr.io/oss-fuzz-base/base-builder-rust:ubuntu-24-04
# Some images have a toolchain that is too old for modelfuzz.
ENV RUSTUP_TOOLCHAIN=nightly-2026-10-01
RUN apt-get update && apt-get install --yes etcd-server
RUN git clone --depth 1 https://example.org/modelfuzz.git modelfuzz
WORKDIR $SRC/modelfuzz
COPY build.sh $SRC/
