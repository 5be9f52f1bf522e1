//! Compares the bundled targets' build script with the one that `modelfuzz new` generates.

#[test]
fn all_targets_build_their_go_program_in_the_same_way() {
    let included = include_str!("../../../../sdk/go/build.rs");
    let template = include_str!("../../../../src/new/templates/go_build.rs.txt");

    let (_, included) = included.split_once("const ORDER:").unwrap();
    let (_, template) = template.split_once("const ORDER:").unwrap();
    assert_eq!(included, template);
}
