//! Conditions of rules, in the Common Expression Language (CEL). Compiled once per rule; pure.
//!
//! Arguments that are ambiguous or too long are an error, because a condition must see what the server gets.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, LazyLock};

use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, LiteralValue};
use cel::objects::Map;
use cel::parser::PrattParser;
use cel::{Context, Env, ExecutionError, Value};
use serde_json::value::RawValue;
use troupe_protocol::access::NewAccessRule;

use super::caller::{Caller, CallerAttributes};
use super::condition_operators::{environment, make_strict};
use super::condition_paths::{IS_WITHIN, is_within};
use super::condition_values::value_of;

/// The longest arguments that a condition reads.
const ARGUMENTS_BYTES_MAX: usize = 64 * 1024;
/// The most nested `all`, `exists`, `map` and `filter`: each multiplies the work by the length of a list.
const LOOPS_NESTED_MAX: usize = 1;
/// The deepest nesting of an expression.
const DEPTH_MAX: u16 = 32;
pub(super) const ARGUMENTS: &str = "arguments";
const TOOL: &str = "tool";
const CALLER: &str = "caller";

static ENVIRONMENT: LazyLock<Arc<Env>> = LazyLock::new(|| Arc::new(environment()));

/// A compiled condition.
pub(super) struct Condition {
    /// As it is written.
    pub expression: IdedExpr,
    /// As it is evaluated.
    strict: IdedExpr,
    /// Whether it can be checked only for a call.
    pub needs_arguments: bool,
    /// Whether it is about tools alone.
    pub is_about_tools: bool,
    /// Whether it looks at the caller.
    pub is_about_callers: bool,
    pub caller_use: CallerUse,
    /// Whether it calls the function for paths.
    uses_paths: bool,
}

/// How much a condition reads of the caller.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallerUse {
    /// At most the user and the groups.
    #[default]
    User,
    Claims,
    /// The name or the role, which the creator of a key chooses.
    Credential,
}

impl fmt::Debug for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Condition")
    }
}

/// What a condition can look at.
pub(super) struct ConditionInput<'a> {
    pub caller: &'a Caller<'a>,
    pub attributes: CallerAttributes<'a>,
    pub server: &'a str,
    pub tool: Option<&'a str>,
    pub arguments: Option<&'a RawValue>,
}

/// Checks the condition of a rule, if there is one.
///
/// # Errors
/// The mistake, in words.
pub fn check_condition(rule: &NewAccessRule) -> Result<(), String> {
    let Some(text) = &rule.condition else {
        return Ok(());
    };
    let condition = Condition::compile(text)?;
    for call in calls_in(&condition.expression) {
        if is_unknown(call) {
            return Err(format!(
                "invalid condition: unknown function {:?}; use a function of standard CEL, or `{IS_WITHIN}` for paths",
                call.func_name
            ));
        }
        if call.func_name == IS_WITHIN && call.args.len() + usize::from(call.target.is_some()) != 2 {
            return Err(format!(
                "invalid condition: `{IS_WITHIN}` needs one folder or one list of folders, as in arguments.path.{IS_WITHIN}(\"/shared\")"
            ));
        }
    }
    Ok(())
}

impl Condition {
    pub fn compile(text: &str) -> Result<Self, String> {
        let invalid = |reason: &str| format!("invalid condition: {reason}");
        let parser = PrattParser::new().max_recursion_depth(DEPTH_MAX);
        let expression = parser.parse(text).map_err(|errors| match errors.errors.first() {
            Some(error) => invalid(&syntax_error(error.pos, &error.msg)),
            None => invalid("syntax error"),
        })?;
        if loops_nested(&expression) > LOOPS_NESTED_MAX {
            return Err(invalid("loops (all, exists, map, filter) must not be nested"));
        }
        let references = expression.references();
        let needs_arguments = references.has_variable(ARGUMENTS);
        let is_about_tools = needs_arguments || references.has_variable(TOOL);
        let is_about_callers = references.has_variable(CALLER);
        let uses_paths = calls_in(&expression)
            .iter()
            .any(|call| call.func_name == IS_WITHIN);
        // A misspelt name shows at the first evaluation, whatever the values.
        let mut context = context(uses_paths);
        let empty = || Value::Map(Map::from(HashMap::<String, Value>::new()));
        for (name, value) in [
            (ARGUMENTS, empty()),
            (CALLER, empty()),
            ("server", Value::from("")),
            (TOOL, Value::from("")),
        ] {
            context.add_variable_from_value(name, value);
        }
        if let Err(ExecutionError::UndeclaredReference(name)) = Value::resolve(&expression, &context) {
            return Err(invalid(&format!(
                "unknown variable {name:?}; use `arguments`, `caller`, `server` or `tool`"
            )));
        }
        let mut strict = expression.clone();
        make_strict(&mut strict);
        Ok(Self {
            caller_use: caller_use(&expression),
            expression,
            strict,
            needs_arguments,
            is_about_tools,
            is_about_callers,
            uses_paths,
        })
    }

    /// Whether the condition is true.
    ///
    /// # Errors
    /// Why the condition cannot be evaluated.
    pub fn holds(&self, facts: &ConditionInput<'_>) -> Result<bool, String> {
        let mut context = context(self.uses_paths);
        if self.is_about_callers {
            context.add_variable_from_value(CALLER, described(facts.caller, facts.attributes)?);
        }
        context.add_variable_from_value("server", facts.server);
        context.add_variable_from_value(TOOL, facts.tool.unwrap_or_default());
        if self.needs_arguments {
            let arguments = facts.arguments.map_or("{}", RawValue::get);
            if arguments.len() > ARGUMENTS_BYTES_MAX {
                return Err(format!("the arguments exceed {ARGUMENTS_BYTES_MAX} bytes"));
            }
            context.add_variable_from_value(ARGUMENTS, value_of(arguments)?);
        }
        match Value::resolve(&self.strict, &context) {
            Ok(Value::Bool(holds)) => Ok(holds),
            Ok(_) => Err("the condition is neither true nor false".to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }
}

fn caller_use(expression: &IdedExpr) -> CallerUse {
    match &expression.expr {
        Expr::Ident(name) if name == CALLER => CallerUse::Credential,
        Expr::Select(select) if matches!(&select.operand.expr, Expr::Ident(name) if name == CALLER) => {
            match select.field.as_str() {
                "user" | "groups" => CallerUse::User,
                "claims" => CallerUse::Claims,
                _ => CallerUse::Credential,
            }
        }
        _ => parts_of(expression)
            .into_iter()
            .map(caller_use)
            .max()
            .unwrap_or_default(),
    }
}

/// A message of the parser in words.
fn syntax_error((line, character): (isize, isize), message: &str) -> String {
    let message = message.trim_start_matches("Syntax error: ");
    let message = message
        .replace("mismatched input", "found")
        .replace(" expecting ", ", expected ")
        .replace("'<EOF>'", "the end")
        .replace("<EOF>", "the end")
        .replace("expected expression", "expected an expression");
    let place = match line {
        ..=1 => format!("character {character}"),
        line => format!("line {line}, character {character}"),
    };
    format!("{message} at {place}")
}

fn described(caller: &Caller<'_>, attributes: CallerAttributes<'_>) -> Result<Value, String> {
    let text = |text: &str| Value::from(text);
    let groups: Vec<Value> = caller.groups().map(Value::from).collect();
    let mut claims = HashMap::new();
    for (name, claim) in attributes.claims.into_iter().flatten() {
        claims.insert(name.clone(), value_of(claim)?);
    }
    let members = [
        ("name", text(attributes.name)),
        ("role", text(attributes.role.into())),
        ("user", text(caller.user().map_or("", |user| user.name.as_str()))),
        ("key", text(attributes.key)),
        ("groups", Value::List(Arc::new(groups))),
        ("claims", Value::Map(Map::from(claims))),
    ];
    let members: HashMap<String, Value> = members.map(|(name, value)| (name.to_owned(), value)).into();
    Ok(Value::Map(Map::from(members)))
}

/// How deeply loops are nested.
fn loops_nested(expression: &IdedExpr) -> usize {
    let deepest = |parts: &[&IdedExpr]| parts.iter().copied().map(loops_nested).max().unwrap_or(0);
    match (&expression.expr, parts_of(expression).as_slice()) {
        (Expr::Comprehension(_), [range, inside @ ..]) => loops_nested(range).max(1 + deepest(inside)),
        (_, parts) => deepest(parts),
    }
}

/// The expressions directly inside an expression; for a loop, its range first.
pub(super) fn parts_of(expression: &IdedExpr) -> Vec<&IdedExpr> {
    fn of_entry(entry: &EntryExpr) -> Vec<&IdedExpr> {
        match entry {
            EntryExpr::StructField(field) => vec![&field.value],
            EntryExpr::MapEntry(entry) => vec![&entry.key, &entry.value],
        }
    }
    match &expression.expr {
        Expr::Call(call) => call.args.iter().chain(call.target.as_deref()).collect(),
        Expr::Comprehension(each) => vec![
            &each.iter_range,
            &each.accu_init,
            &each.loop_cond,
            &each.loop_step,
            &each.result,
        ],
        Expr::List(list) => list.elements.iter().collect(),
        Expr::Select(select) => vec![&*select.operand],
        Expr::Map(map) => map
            .entries
            .iter()
            .flat_map(|entry| of_entry(&entry.expr))
            .collect(),
        Expr::Struct(object) => object
            .entries
            .iter()
            .flat_map(|entry| of_entry(&entry.expr))
            .collect(),
        Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => Vec::new(),
    }
}

/// All string literals in an expression.
pub(super) fn strings_in(expression: &IdedExpr) -> Vec<&str> {
    match &expression.expr {
        Expr::Literal(LiteralValue::String(text)) => vec![text.inner()],
        _ => parts_of(expression).into_iter().flat_map(strings_in).collect(),
    }
}

/// All calls of functions and operators in an expression.
pub(super) fn calls_in(expression: &IdedExpr) -> Vec<&CallExpr> {
    let mut calls: Vec<&CallExpr> = parts_of(expression).into_iter().flat_map(calls_in).collect();
    if let Expr::Call(call) = &expression.expr {
        calls.push(call);
    }
    calls
}

/// Whether a call names a function that does not exist. The evaluation of a condition fails earlier, at a missing argument.
fn is_unknown(call: &CallExpr) -> bool {
    let target = match call.target.as_deref().map(|target| &target.expr) {
        Some(Expr::Ident(namespace)) if namespace == "optional" => "optional.",
        Some(_) => "''.",
        None => "",
    };
    let probe = format!(
        "{target}{}({})",
        call.func_name,
        vec!["''"; call.args.len()].join(",")
    );
    let is_undeclared = |probe: IdedExpr| {
        let resolved = Value::resolve(&probe, &context(true));
        matches!(resolved, Err(ExecutionError::UndeclaredReference(name)) if *name == call.func_name)
    };
    call.func_name.starts_with(char::is_alphabetic)
        && PrattParser::new().parse(&probe).is_ok_and(is_undeclared)
}

/// A context without variables.
fn context<'a, 'b>(with_paths: bool) -> Context<'a, 'b> {
    let mut context = Context::with_env(Arc::clone(&ENVIRONMENT));
    if with_paths {
        // Fails only for a name of the standard library.
        let _ = context.add_function(IS_WITHIN, is_within);
    }
    context
}

#[cfg(test)]
mod tests;
