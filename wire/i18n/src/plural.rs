//! The plural rule in the header of a catalogue (GNU gettext manual, 11.2.6).
//!
//! The rule is an expression in C, so a translator can add a language without a change to the code.

/// Longest rule, in bytes. It also bounds the depth of the recursion. The longest real one, for Cornish, has about 350.
const RULE_BYTES_MAX: usize = 512;

/// The binary operators, from the lowest precedence to the highest. One that begins with another comes before it.
const OPERATORS: [&[&str]; 6] =
    [&["||"], &["&&"], &["==", "!="], &["<=", ">=", "<", ">"], &["+", "-"], &["*", "/", "%"]];

/// Chooses the form of a text for a count.
#[derive(Debug)]
pub(crate) struct PluralRule {
    forms: usize,
    /// Without white space.
    expression: String,
}

impl PluralRule {
    /// Reads a value of `Plural-Forms`, such as `nplurals=2; plural=n != 1;`.
    pub(crate) fn parse(header: &str) -> Option<Self> {
        let compact: String = header.split_whitespace().collect();
        let (forms, expression) = compact.strip_prefix("nplurals=")?.split_once(";plural=")?;
        let rule = Self { forms: forms.parse().ok()?, expression: expression.trim_end_matches(';').to_owned() };
        (rule.expression.len() <= RULE_BYTES_MAX && rule.form_of(1).is_some()).then_some(rule)
    }

    /// Number of forms that each text has.
    pub(crate) fn forms(&self) -> usize {
        self.forms
    }

    /// The index of the form for `count`; `None` if the rule is malformed, or gives no form.
    pub(crate) fn form_of(&self, count: u64) -> Option<usize> {
        let mut evaluator = Evaluator { rest: &self.expression, count };
        let form = usize::try_from(evaluator.conditional()?).ok()?;
        (evaluator.rest.is_empty() && form < self.forms).then_some(form)
    }
}

/// A recursive descent parser that computes the value as it goes. No operator has a side effect, so it can evaluate both
/// sides of each.
struct Evaluator<'a> {
    rest: &'a str,
    count: u64,
}

impl Evaluator<'_> {
    /// Consumes `token` if it comes next.
    fn take(&mut self, token: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(token) else { return false };
        self.rest = rest;
        true
    }

    fn conditional(&mut self) -> Option<u64> {
        let condition = self.binary(0)?;
        if !self.take("?") {
            return Some(condition);
        }
        let if_true = self.conditional()?;
        self.take(":").then_some(())?;
        let if_false = self.conditional()?;
        Some(if condition != 0 { if_true } else { if_false })
    }

    /// Evaluates the operators from this index of [`OPERATORS`] on.
    fn binary(&mut self, precedence: usize) -> Option<u64> {
        let Some(operators) = OPERATORS.get(precedence) else { return self.operand() };
        let mut left = self.binary(precedence + 1)?;
        while let Some(operator) = operators.iter().find(|operator| self.take(operator)) {
            left = apply(operator, left, self.binary(precedence + 1)?)?;
        }
        Some(left)
    }

    fn operand(&mut self) -> Option<u64> {
        if self.take("n") {
            return Some(self.count);
        }
        if self.take("!") {
            return Some(u64::from(self.operand()? == 0));
        }
        if self.take("(") {
            let value = self.conditional()?;
            return self.take(")").then_some(value);
        }
        let (digits, rest) = self.rest.split_at(self.rest.bytes().take_while(u8::is_ascii_digit).count());
        self.rest = rest;
        digits.parse().ok()
    }
}

fn apply(operator: &str, left: u64, right: u64) -> Option<u64> {
    Some(match operator {
        "||" => u64::from(left != 0 || right != 0),
        "&&" => u64::from(left != 0 && right != 0),
        "==" => u64::from(left == right),
        "!=" => u64::from(left != right),
        "<=" => u64::from(left <= right),
        ">=" => u64::from(left >= right),
        "<" => u64::from(left < right),
        ">" => u64::from(left > right),
        "+" => left.wrapping_add(right),
        "-" => left.wrapping_sub(right),
        "*" => left.wrapping_mul(right),
        "/" => left.checked_div(right)?,
        "%" => left.checked_rem(right)?,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evaluates_the_rule_of_arabic() {
        let rule =
            "nplurals=6; plural=(n==0 ? 0 : n==1 ? 1 : n==2 ? 2 : n%100>=3 && n%100<=10 ? 3 : n%100>=11 ? 4 : 5);";
        let rule = PluralRule::parse(rule).unwrap();
        assert_eq!([0, 1, 2, 3, 110, 11, 99, 102].map(|count| rule.form_of(count).unwrap()), [0, 1, 2, 3, 3, 4, 4, 5]);
    }

    #[test]
    fn operators_have_the_precedence_of_c() {
        for (expression, value) in [("1+2*3", 7), ("8-2-1", 5), ("1||0&&0", 1), ("!n+2", 2), ("2<3==1", 1), ("9/2", 4)]
        {
            assert_eq!(PluralRule::parse(&format!("nplurals=9; plural={expression}")).unwrap().form_of(1), Some(value));
        }
    }

    #[test]
    fn rejects_a_rule_that_gives_no_form() {
        let too_deep = format!("{}0{}", "(".repeat(300), ")".repeat(300));
        for expression in ["", "EXPRESSION", "n%0", "2", "(n", "n?1", "n n", "99999999999999999999", &too_deep] {
            assert!(PluralRule::parse(&format!("nplurals=2; plural={expression};")).is_none(), "{expression}");
        }
    }
}
