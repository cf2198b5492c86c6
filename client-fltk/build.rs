//! Gives the program for Windows its icon, its version and its manifest.

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed=../xtask/dist");
    if std::env::var_os("CARGO_CFG_WINDOWS").is_none() {
        return Ok(());
    }
    let mut resource = winresource::WindowsResource::new();
    resource.set("ProductName", "Samira").set("FileDescription", "Samira");
    resource.set_icon("../xtask/dist/samira.ico").set_manifest_file("../xtask/dist/samira.manifest").compile()
}
