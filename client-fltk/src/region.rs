//! Finds out how the user's region writes times, dates and numbers, from the locale data of glibc.
//!
//! That data is compiled in. It therefore also serves Windows and macOS, and a Linux on which the locale is not installed.

use i18n::Region;
use pure_rust_locales::{Locale, locale_match};

/// The conventions of the system's region, or [`Region::NEUTRAL`] if it is unknown.
pub(crate) fn of_system() -> Region {
    let variable = |name: &str| std::env::var(name).ok().filter(|_| cfg!(unix));
    // Linux has only the variables. Elsewhere they are rarely set, and the system has a setting of its own.
    let system = if cfg!(target_os = "linux") { None } else { sys_locale::get_locale() };
    of_environment(variable, system.as_deref())
}

/// Applies the variables in the order of POSIX (Base Definitions, 8.2). `system` is the locale if none of them is set.
fn of_environment(variable: impl Fn(&str) -> Option<String>, system: Option<&str>) -> Region {
    let locale_for = |category| {
        let name = ["LC_ALL", category, "LANG"].into_iter().filter_map(&variable).find(|name| !name.is_empty());
        locale_named(name.as_deref().or(system)?)
    };
    let mut region = Region::NEUTRAL;
    if let Some(locale) = locale_for("LC_TIME") {
        let time_format = locale_match!(locale => LC_TIME::T_FMT);
        region.has_12_hour_clock = position_of(time_format, &['I', 'l', 'r']).is_some();

        let date_format = locale_match!(locale => LC_TIME::D_FMT);
        let month = position_of(date_format, &['m', 'b', 'B', 'D', 'F']);
        let day = position_of(date_format, &['d', 'e']);
        region.is_month_first = month.is_some_and(|month| day.is_none_or(|day| month < day));
    }
    if let Some(locale) = locale_for("LC_NUMERIC") {
        region.decimal_separator = locale_match!(locale => LC_NUMERIC::DECIMAL_POINT).chars().next().unwrap_or('.');
        region.group_separator = locale_match!(locale => LC_NUMERIC::THOUSANDS_SEP).chars().next();
    }
    region
}

/// The locale with a name such as `de_DE.UTF-8@euro` or `zh-Hans-CN`. `C` and `POSIX` name no region, and give `None`.
fn locale_named(name: &str) -> Option<Locale> {
    let mut subtags = name.split(['.', '@']).next()?.split(['_', '-']);
    let language = subtags.next()?;
    let country = subtags.find(|subtag| subtag.len() == 2)?;
    format!("{language}_{country}").parse().ok()
}

/// The position of the first of these conversions among all those in a format of `strftime`.
fn position_of(format: &str, conversions: &[char]) -> Option<usize> {
    let modifiers = ['E', 'O', '-', '_'];
    format.split('%').skip(1).position(|rest| rest.trim_start_matches(modifiers).starts_with(conversions))
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMERICAN: Region =
        Region { has_12_hour_clock: true, is_month_first: true, decimal_separator: '.', group_separator: Some(',') };
    const BRITISH: Region = Region { has_12_hour_clock: false, is_month_first: false, ..AMERICAN };
    const GERMAN: Region = Region { decimal_separator: ',', group_separator: Some('.'), ..BRITISH };

    fn region_with(variables: &[(&str, &str)]) -> Region {
        let variable = |name: &str| variables.iter().find(|(key, _)| *key == name).map(|(_, value)| value.to_string());
        of_environment(variable, None)
    }

    #[test]
    fn follows_the_country_of_the_locale() {
        assert_eq!(region_with(&[("LANG", "en_US.UTF-8")]), AMERICAN);
        assert_eq!(region_with(&[("LANG", "en_GB")]), BRITISH);
        assert_eq!(region_with(&[("LANG", "de_DE@euro")]), GERMAN);
        assert_eq!(of_environment(|_| None, Some("zh-Hans-CN")), Region { is_month_first: true, ..BRITISH });
    }

    #[test]
    fn locale_without_a_known_region_is_neutral() {
        for name in ["", "C", "C.UTF-8", "POSIX", "xx_YY"] {
            assert_eq!(region_with(&[("LANG", name)]), Region::NEUTRAL, "{name}");
        }
    }

    #[test]
    fn lc_all_overrides_a_category_which_overrides_lang() {
        assert_eq!(region_with(&[("LANG", "en_US"), ("LC_TIME", "de_DE"), ("LC_ALL", "")]), BRITISH);
        assert_eq!(region_with(&[("LANG", "en_GB"), ("LC_NUMERIC", "de_DE")]), GERMAN);
        assert_eq!(region_with(&[("LC_TIME", "en_US"), ("LC_ALL", "C")]), Region::NEUTRAL);
    }
}
