//! Sorts the functions of a WebAssembly module by name, which makes it about 6% smaller with gzip.
//!
//! Instances of one generic function are nearly equal, but gzip finds a repetition only within 32 KB, and wasm-bindgen
//! orders functions by size. `wasm-opt` makes the module shorter, but no smaller with gzip.

use std::convert::Infallible;

use anyhow::{Result, ensure};
use wasm_encoder::reencode::{self, Reencode};
use wasm_encoder::{CodeSection, FunctionSection, Module};
use wasmparser::{
    CodeSectionReader, CustomSectionReader, FunctionSectionReader, KnownCustom, Name, Parser, Payload, Validator,
};

/// Returns the module with its functions sorted, and without its custom sections, of which one has the names.
pub(crate) fn sort_functions(wasm: &[u8]) -> Result<Vec<u8>> {
    let types = Validator::new().validate_all(wasm)?;
    let (mut names, mut bodies) = (vec![""; types.as_ref().function_count() as usize], Vec::new());
    for payload in Parser::new(0).parse_all(wasm) {
        match payload? {
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            Payload::CustomSection(section) if let KnownCustom::Name(subsections) = section.as_known() => {
                for subsection in subsections {
                    let Name::Function(namings) = subsection? else { continue };
                    for naming in namings {
                        let naming = naming?;
                        // The hash at the end would shuffle the instances.
                        names[naming.index as usize] =
                            naming.name.rsplit_once("::h").map_or(naming.name, |(path, _)| path);
                    }
                }
            }
            _ => {}
        }
    }
    ensure!(names.iter().any(|name| !name.is_empty()), "the module has no names of functions");
    // Imported functions have the first indices, and keep them.
    let imported = names.len() - bodies.len();
    let mut order = Vec::from_iter(0..bodies.len());
    order.sort_by_key(|&at| (names[imported + at], bodies[at]));
    let mut indices = Vec::from_iter((0..).take(names.len()));
    for (&at, index) in order.iter().zip(imported as u32..) {
        indices[imported + at] = index;
    }
    let mut module = Module::new();
    Permutation { order, indices }.parse_core_module(&mut module, Parser::new(0), wasm)?;
    Validator::new().validate_all(module.as_slice())?;
    Ok(module.finish())
}

struct Permutation {
    /// Old positions of the defined functions, in their new order.
    order: Vec<usize>,
    /// New index of each function, by its old one.
    indices: Vec<u32>,
}

type Reencoded<T = ()> = Result<T, reencode::Error>;

impl Reencode for Permutation {
    type Error = Infallible;

    fn function_index(&mut self, old: u32) -> Reencoded<u32> {
        Ok(self.indices[old as usize])
    }

    fn parse_function_section(&mut self, out: &mut FunctionSection, section: FunctionSectionReader<'_>) -> Reencoded {
        let types = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.order.iter().for_each(|&at| _ = out.function(types[at]));
        Ok(())
    }

    fn parse_code_section(&mut self, out: &mut CodeSection, section: CodeSectionReader<'_>) -> Reencoded {
        let bodies = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.order.clone().into_iter().try_for_each(|at| self.parse_function_body(out, bodies[at].clone()))
    }

    fn parse_custom_section(&mut self, _: &mut Module, _: CustomSectionReader<'_>) -> Reencoded {
        Ok(())
    }
}
