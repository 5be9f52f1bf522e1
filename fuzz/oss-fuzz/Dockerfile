# Builds the fuzz targets for OSS-Fuzz. Use the same repository as in project.yaml.
FROM gcr.io/oss-fuzz-base/base-builder-rust
RUN git clone --depth 1 https://example.org/modelfuzz.git modelfuzz
WORKDIR $SRC/modelfuzz
COPY build.sh $SRC/
