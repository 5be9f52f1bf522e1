FROM gcr.io/oss-fuzz-base/base-builder-rust:ubuntu-24-04
# Some images have a toolchain that is too old for modelfuzz.
ENV RUSTUP_TOOLCHAIN=nightly-2026-10-01
RUN apt-get update && apt-get install --yes etcd-server
COPY . $SRC/modelfuzz
WORKDIR $SRC/modelfuzz
COPY .clusterfuzzlite/build.sh $SRC/
