# Goes in OSS-Fuzz's projects/modelfuzz directory. Fill in your repository and contact before
# submitting it.
homepage: "https://example.org/modelfuzz"
main_repo: "https://example.org/modelfuzz.git"
primary_contact: "maintainers@example.org"
language: rust
fuzzing_engines:
  - libfuzzer
sanitizers:
  - address
