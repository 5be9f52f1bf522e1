# Goes in OSS-Fuzz's projects/modelfuzz directory. Fill in your repository and contact before
# submitting it.
homepage: "https://example.org/modelfuzz"
main_repo: "https://example.org/modelfuzz.git"
primary_contact: "maintainers@example.org"
language: rust
# Older images have no etcd 3.4.
base_os_version: ubuntu-24-04
fuzzing_engines:
  - libfuzzer
sanitizers:
  - address
