# Belongs to the directory projects/modelfuzz of OSS-Fuzz. Fill in your repository and contact before you submit it.
homepage: "https://example.org/modelfuzz"
main_repo: "https://example.org/modelfuzz.git"
primary_contact: "maintainers@example.org"
language: rust
fuzzing_engines:
  - libfuzzer
sanitizers:
  - address
