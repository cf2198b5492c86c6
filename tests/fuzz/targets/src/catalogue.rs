//! A translation file, as a client reads it and looks texts up in it.

use i18n::{Catalogue, Key, po, template};

/// The input is the file.
pub fn run(input: &[u8]) {
    let source = &*String::from_utf8_lossy(input);
    let Ok(catalogue) = Catalogue::parse(source) else { return };
    for entry in po::parse(source).expect("the file is a catalogue") {
        let key = Key { context: &entry.context, english: &entry.english };
        if let Some(translation) = catalogue.get(key) {
            let shown = Vec::from_iter(template::placeholders(translation.text));
            assert!(template::placeholders(key.english).all(|name| shown.contains(&name)), "{entry}");
        }
        let forms = [0, 1, 2, 11, u64::MAX].map(|count| catalogue.get_plural(key, count));
        assert!(forms.into_iter().chain([catalogue.get(key)]).flatten().all(|form| !form.text.trim().is_empty()));
    }
}

/// A small file with each part of the format.
pub fn seeds() -> Vec<Vec<u8>> {
    let file = r#"msgid ""
msgstr "Language: uk\n"
"Plural-Forms: nplurals=3; plural=(n%10==1 && n%100!=11 ? 0 : n%10>=2 && !(n/10>1) || n<0 ? 1 : 2);\n"

#, fuzzy, python-brace-format
msgctxt "error"
msgid "nobody is called {name}"
msgstr "Немає \"{name}\"."

msgid "{count} day"
msgid_plural "{count} days"
msgstr[0] "{count} день"
msgstr[1] "{count} дні"
msgstr[2] "{count} днів"
"#;
    vec![file.into()]
}
