# ClusterFuzzLite runs build.sh in this image. Install the packages that your build needs here.
FROM gcr.io/oss-fuzz-base/base-builder-rust:ubuntu-24-04
# Some images have a toolchain that is too old for modelfuzz. Your project may need a newer one still.
ENV RUSTUP_TOOLCHAIN=nightly-2026-10-01
@go@COPY --from=golang:@go_version@ /usr/local/go /usr/local/go
@go@ENV PATH=/usr/local/go/bin:$PATH
COPY . $SRC/repository
WORKDIR $SRC/repository
COPY .clusterfuzzlite/build.sh $SRC/
