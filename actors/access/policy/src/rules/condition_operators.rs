//! Operators that fail where CEL answers "false", so that a caller cannot pass a deny rule with a value that cannot be checked:
//! NaN in `<`, `<=`, `>` and `>=`, and a key such as a list in `in` of a map. Pure.

use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, operators};
use cel::common::types::{CelBool, CelDouble, DYN_TYPE, Kind};
use cel::common::value::CowVal;
use cel::{Env, ExecutionError};

// The text of a condition cannot have such names.
const ORDERED: &str = "@ordered";
const STRICTLY_IN: &str = "@strictly_in";

/// The standard library, and the functions that [`make_strict`] calls.
pub(super) fn environment() -> Env {
    let mut environment = Env::stdlib();
    // These fail only for a name that is taken.
    let _ = environment.add_overload(ORDERED, ORDERED, vec![DYN_TYPE], ordered);
    let _ = environment.add_overload(STRICTLY_IN, STRICTLY_IN, vec![DYN_TYPE, DYN_TYPE], strictly_in);
    environment
}

/// Makes the operators of an expression check their operands.
pub(super) fn make_strict(expression: &mut IdedExpr) {
    parts_of_mut(expression).into_iter().for_each(make_strict);
    let Expr::Call(call) = &mut expression.expr else {
        return;
    };
    match call.func_name.as_str() {
        operators::LESS | operators::LESS_EQUALS | operators::GREATER | operators::GREATER_EQUALS => {
            for operand in &mut call.args {
                let unchecked = std::mem::take(operand);
                operand.expr = Expr::Call(CallExpr {
                    func_name: ORDERED.to_owned(),
                    target: None,
                    args: vec![unchecked],
                });
            }
        }
        operators::IN => STRICTLY_IN.clone_into(&mut call.func_name),
        _ => {}
    }
}

/// The operand itself, unless it is NaN.
fn ordered<'b, 'v>(mut operands: Vec<CowVal<'b, 'v>>) -> Result<CowVal<'b, 'v>, ExecutionError> {
    let number = operands
        .first()
        .and_then(|operand| operand.downcast_ref::<CelDouble>());
    let is_nan = number.is_some_and(|number| number.is_nan());
    let operand = if is_nan { None } else { operands.pop() };
    operand.ok_or_else(|| ExecutionError::function_error("comparison", "a value is not a number"))
}

fn strictly_in<'b, 'v>(operands: Vec<CowVal<'b, 'v>>) -> Result<CowVal<'b, 'v>, ExecutionError> {
    let failed = |reason: &str| ExecutionError::function_error("in", reason);
    let [value, values] = operands.as_slice() else {
        return Err(failed("it needs two values"));
    };
    let can_be_key = matches!(
        value.get_type().kind(),
        Kind::String | Kind::Boolean | Kind::Int | Kind::UInt | Kind::Double
    );
    if values.get_type().kind() == Kind::Map && !can_be_key {
        return Err(failed("the value cannot be the key of a map"));
    }
    let values = values
        .as_container()
        .ok_or_else(|| failed("it needs a list or a map"))?;
    Ok(CowVal::owned(CelBool::from(values.contains(value.as_ref())?)))
}

/// As [`super::condition::parts_of`].
fn parts_of_mut(expression: &mut IdedExpr) -> Vec<&mut IdedExpr> {
    let entries = match &mut expression.expr {
        Expr::Call(call) => return call.args.iter_mut().chain(call.target.as_deref_mut()).collect(),
        Expr::Comprehension(each) => {
            return vec![
                &mut each.iter_range,
                &mut each.accu_init,
                &mut each.loop_cond,
                &mut each.loop_step,
                &mut each.result,
            ];
        }
        Expr::List(list) => return list.elements.iter_mut().collect(),
        Expr::Select(select) => return vec![&mut *select.operand],
        Expr::Unspecified | Expr::Ident(_) | Expr::Literal(_) => return Vec::new(),
        Expr::Map(map) => &mut map.entries,
        Expr::Struct(object) => &mut object.entries,
    };
    let parts = entries.iter_mut().flat_map(|entry| match &mut entry.expr {
        EntryExpr::StructField(field) => vec![&mut field.value],
        EntryExpr::MapEntry(entry) => vec![&mut entry.key, &mut entry.value],
    });
    parts.collect()
}
