//! `bundle WASM ASSETS OUT`: writes the files that a node serves, as a tree that mirrors their URLs.
//!
//! The files in [`ENTRY_POINTS`] have fixed URLs. All others go below `/v/HASH`, where the hash covers the whole build, so
//! browsers may cache them for good. The PO files of `client-fltk/po` go to `/v/HASH/po/TAG.po`, without their comments.
//!
//! With the feature `release`, esbuild merges the JavaScript modules into one file and the style sheets into another.
//! Text and WebAssembly then get a `.br` and a `.gz` sibling.
//!
//! In text these placeholders are replaced:
//!
//! | placeholder | value |
//! |---|---|
//! | `{{base}}` | `/v/HASH` |
//! | `{{built}}` | a number that orders builds: the time of the commit, in seconds since 1970 |
//! | `{{files}}` | a JSON object with the SHA-256 of each URL that the service worker caches: all but its own, with `/` for the page |

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::{Context, Result, bail, ensure};
use i18n::Catalogue;
use sha2::{Digest as _, Sha256};
use wasm_bindgen_cli_support::Bindgen;

/// The files with fixed URLs. They refer to the other files and a node may be serving the directory, so they are
/// written last, in this order.
const ENTRY_POINTS: [&str; 3] = ["manifest.webmanifest", "index.html", "sw.js"];

/// The module and the style sheet that import all others.
const IMPORT_ROOTS: [&str; 2] = ["web.js", "styles/index.css"];

/// The scripts that no module imports. Browsers start them by their URLs.
const STANDALONE_SCRIPTS: [&str; 3] = ["main.js", "sw.js", "worker.js"];

const TEXT_EXTENSIONS: [&str; 6] = [".css", ".html", ".js", ".po", ".svg", ".webmanifest"];

/// The directory of the PO files, relative to the assets.
const CATALOGUES: &str = "../../po";

/// File contents, keyed by relative path.
type Files = BTreeMap<String, Vec<u8>>;

fn main() -> Result<()> {
    let args: Vec<PathBuf> = env::args_os().skip(1).map(PathBuf::from).collect();
    let [wasm, assets, out] = &args[..] else { bail!("usage: bundle WASM ASSETS OUT") };
    let mut files = Files::new();
    read_tree(&generate_bindings(wasm)?, "", &mut files)?;
    read_tree(assets, "", &mut files)?;
    read_catalogues(&assets.join(CATALOGUES), &mut files)?;
    if cfg!(feature = "release") {
        merge_imports(&mut files, &wasm.with_extension("imports"))?;
    }

    let built = build_time(assets)?;
    let mut hasher = DefaultHasher::new();
    (&files, built).hash(&mut hasher);
    let version = format!("v/{:016x}", hasher.finish());
    let mut download_bytes = 0;
    for (path, content) in lay_out(files, &version, built)? {
        let bytes = write_with_siblings(out, &path, &content).with_context(|| format!("cannot write {path}"))?;
        // A browser downloads at most one catalogue, and none for English.
        if !path.ends_with(".po") {
            download_bytes += bytes;
        }
    }
    for entry in fs::read_dir(out.join("v"))? {
        let path = entry?.path();
        if !path.ends_with(&version) {
            fs::remove_dir_all(path)?;
        }
    }
    println!("   {} KB to download in {}", download_bytes / 1000, out.display());
    Ok(())
}

/// Runs wasm-bindgen, unless the module is unchanged since the last run. Returns the directory of its output.
fn generate_bindings(wasm: &Path) -> Result<PathBuf> {
    let out = wasm.with_extension("bindings");
    let stamp = wasm.with_extension("stamp");
    let modified = |path: &Path| fs::metadata(path)?.modified();
    let newest_input = modified(wasm).context("the module is not built")?.max(modified(&env::current_exe()?)?);
    if !modified(&stamp).is_ok_and(|generated| generated > newest_input) {
        remove_if_exists(&out)?;
        let mut bindgen = Bindgen::new();
        bindgen.input_path(wasm).remove_name_section(true).web(true)?.typescript(false).omit_default_module_path(false);
        bindgen.generate(&out)?;
        fs::write(stamp, "generated")?;
    }
    Ok(out)
}

/// Adds the files below `directory`, whose relative path is `prefix`.
fn read_tree(directory: &Path, prefix: &str, files: &mut Files) -> Result<()> {
    for entry in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let entry = entry?;
        let path = entry.path();
        let name = format!("{prefix}{}", entry.file_name().display());
        if path.is_dir() {
            read_tree(&path, &format!("{name}/"), files)?;
        } else {
            files.insert(name, fs::read(path)?);
        }
    }
    Ok(())
}

/// Merges the modules and the style sheets into their [`IMPORT_ROOTS`], because each request delays the start, even if
/// the service worker answers it. The directory `scratch` is emptied, and then holds the input of esbuild.
fn merge_imports(files: &mut Files, scratch: &Path) -> Result<()> {
    remove_if_exists(scratch)?;
    let is_merged =
        |path: &str| path.ends_with(".css") || (path.ends_with(".js") && !STANDALONE_SCRIPTS.contains(&path));
    for (path, content) in files.extract_if(.., |path, _| is_merged(path)) {
        write_if_changed(&scratch.join(path), &content)?;
    }

    for root in IMPORT_ROOTS {
        let mut esbuild = Command::new("esbuild");
        // Names are not minified, so that stack traces still name the functions.
        esbuild.args(["--bundle", "--format=esm", "--minify-whitespace", "--charset=utf8"]);
        // The import object of wasm-bindgen names some modules several times, which is harmless.
        esbuild.arg("--log-override:duplicate-object-key=silent");
        let output = esbuild.arg(scratch.join(root)).stderr(Stdio::inherit()).output().context("cannot run esbuild")?;
        ensure!(output.status.success(), "esbuild cannot bundle {root}");
        files.insert(root.to_owned(), output.stdout);
    }
    Ok(())
}

/// Adds each PO file in `directory`, named after the tag by which the page knows its language.
fn read_catalogues(directory: &Path, files: &mut Files) -> Result<()> {
    for entry in fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "po") {
            let source = i18n::po::without_comments(&fs::read_to_string(&path)?);
            let catalogue = Catalogue::parse(&source).with_context(|| format!("{} is damaged", path.display()))?;
            files.insert(format!("po/{}.po", catalogue.language()), source.into());
        }
    }
    Ok(())
}

/// Returns the build's timestamp in Unix seconds: `SOURCE_DATE_EPOCH` if it is set, and otherwise the time of the
/// commit.
///
/// The current time is used only outside a repository. It would make the build irreproducible, and would let a new
/// build of an old release replace a newer release in browsers.
fn build_time(sources: &Path) -> Result<u64> {
    if let Ok(given) = env::var("SOURCE_DATE_EPOCH") {
        return given.parse().context("SOURCE_DATE_EPOCH is not a number");
    }
    let log = Command::new("git").args(["log", "-1", "--format=%ct"]).current_dir(sources).output();
    let committed = log.ok().and_then(|log| String::from_utf8_lossy(&log.stdout).trim().parse().ok());
    committed.map_or_else(|| Ok(std::time::UNIX_EPOCH.elapsed()?.as_secs()), Ok)
}

/// Moves the files to their final paths and fills in the placeholders. The result is in the order of writing.
fn lay_out(mut files: Files, version: &str, built: u64) -> Result<Vec<(String, Vec<u8>)>> {
    let entry_points = ENTRY_POINTS.map(|name| files.remove_entry(name).with_context(|| format!("{name} is missing")));
    let versioned = files.into_iter().map(|(name, content)| Ok((format!("{version}/{name}"), content)));
    let mut placed = versioned.chain(entry_points).collect::<Result<Vec<_>>>()?;

    // The service worker is processed last, so its `{{files}}` placeholder gets the hashes of all other files.
    let mut hashes = BTreeMap::<String, String>::new();
    for (path, content) in &mut placed {
        if is_text(path) {
            let text = str::from_utf8(content).with_context(|| format!("{path} is not UTF-8"))?;
            let text = text.replace("{{base}}", &format!("/{version}")).replace("{{built}}", &built.to_string());
            *content = text.replace("{{files}}", &format!("{hashes:?}")).into();
        }
        let hash = Sha256::digest(&content).iter().map(|byte| format!("{byte:02x}")).collect();
        hashes.insert(format!("/{}", if path == "index.html" { "" } else { path }), hash);
    }
    Ok(placed)
}

fn is_text(path: &str) -> bool {
    TEXT_EXTENSIONS.iter().any(|extension| path.ends_with(extension))
}

/// Writes a file, and its `.br` and `.gz` siblings if it is compressible. Returns the size of the smallest of them.
fn write_with_siblings(out: &Path, path: &str, content: &[u8]) -> Result<usize> {
    let is_compressible = is_text(path) || path.ends_with(".wasm");
    let siblings = if is_compressible { [brotli(content), gzip(content)] } else { [None, None] };
    for (extension, compressed) in ["br", "gz"].into_iter().zip(&siblings) {
        let sibling = out.join(path).with_added_extension(extension);
        match compressed {
            Some(compressed) => write_if_changed(&sibling, compressed)?,
            // Delete a compressed file that an earlier build has left, because a node would serve it.
            None if sibling.exists() => fs::remove_file(sibling)?,
            None => {}
        }
    }
    write_if_changed(&out.join(path), content)?;
    Ok(siblings.iter().flatten().map(Vec::len).fold(content.len(), usize::min))
}

#[cfg(feature = "release")]
fn brotli(mut content: &[u8]) -> Option<Vec<u8>> {
    let best = brotli::enc::BrotliEncoderParams { quality: 11, size_hint: content.len(), ..Default::default() };
    let mut compressed = Vec::new();
    brotli::BrotliCompress(&mut content, &mut compressed, &best).expect("reading and writing memory does not fail");
    Some(compressed)
}

#[cfg(not(feature = "release"))]
fn brotli(_: &[u8]) -> Option<Vec<u8>> {
    None
}

#[cfg(feature = "release")]
fn gzip(content: &[u8]) -> Option<Vec<u8>> {
    let mut compressor = libdeflater::Compressor::new(libdeflater::CompressionLvl::best());
    let mut compressed = vec![0; compressor.gzip_compress_bound(content.len())];
    let bytes = compressor.gzip_compress(content, &mut compressed).expect("the buffer has the size of the bound");
    compressed.truncate(bytes);
    Some(compressed)
}

#[cfg(not(feature = "release"))]
fn gzip(_: &[u8]) -> Option<Vec<u8>> {
    None
}

/// Replaces a file atomically. An unchanged file is not touched, because a new modification time would trigger a
/// rebuild of a server that embeds it.
fn write_if_changed(path: &Path, content: &[u8]) -> Result<()> {
    if fs::read(path).is_ok_and(|old| old == content) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().context("a file has a directory")?)?;
    let temporary = path.with_added_extension("new");
    fs::write(&temporary, content)?;
    Ok(fs::rename(temporary, path)?)
}

fn remove_if_exists(directory: &Path) -> Result<()> {
    if directory.exists() {
        fs::remove_dir_all(directory)?;
    }
    Ok(())
}
