# Builds libsamira.a with cargo, as the target `samira`. Use it with add_subdirectory(), and link to that target.
# As the top-level project, it builds the example in sockets/ for this machine.
cmake_minimum_required(VERSION 3.20)
project(samira C)

set(SAMIRA_RUST_TARGET "" CACHE STRING "Rust target, such as riscv32imc-unknown-none-elf for the ESP32-C3; empty for this machine")
set(SAMIRA_CARGO_DIR "${CMAKE_CURRENT_BINARY_DIR}/cargo" CACHE PATH "Directory for cargo's output")
find_program(CARGO cargo REQUIRED)

if(SAMIRA_RUST_TARGET)
    set(target_option --target ${SAMIRA_RUST_TARGET})
elseif(CMAKE_CROSSCOMPILING)
    message(FATAL_ERROR "Set SAMIRA_RUST_TARGET to the Rust target of your chip.")
endif()
set(library "${SAMIRA_CARGO_DIR}/${SAMIRA_RUST_TARGET}/release/libsamira.a")
cmake_path(NORMAL_PATH library)

# This runs in every build, because only cargo knows what the library depends on.
add_custom_target(samira_cargo
    COMMAND ${CARGO} build --quiet --locked --release --package samira --target-dir "${SAMIRA_CARGO_DIR}" ${target_option}
    WORKING_DIRECTORY "${CMAKE_CURRENT_SOURCE_DIR}"
    BYPRODUCTS "${library}"
    VERBATIM)

add_library(samira STATIC IMPORTED GLOBAL)
add_dependencies(samira samira_cargo)
set_target_properties(samira PROPERTIES
    IMPORTED_LOCATION "${library}"
    INTERFACE_INCLUDE_DIRECTORIES "${CMAKE_CURRENT_SOURCE_DIR}")
if(NOT SAMIRA_RUST_TARGET)
    find_package(Threads REQUIRED)
    target_link_libraries(samira INTERFACE Threads::Threads ${CMAKE_DL_LIBS})
endif()

if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR AND NOT SAMIRA_RUST_TARGET)
    add_executable(sockets sockets/board.c sockets/host.c)
    target_compile_options(sockets PRIVATE -Wall -Wextra -Werror)
    target_link_libraries(sockets PRIVATE samira)
endif()
