//! Passes a call to a library, which looks up the arguments while it handles the call.

use std::cell::RefCell;
use std::ffi::{CStr, CString, c_char, c_void};

use modelfuzz_core::node::NodeId;
use modelfuzz_core::operation::{AdapterError, Request};
use modelfuzz_core::trace::Value;

// The kinds of `enum mf_value` that a library can ask for.
const BOOL: u32 = 0;
const INT: u32 = 1;
const NODE: u32 = 2;
const TEXT: u32 = 8;
const NIL: u32 = 9;

/// `mf_call`, followed by fields that are hidden from the library.
#[repr(C)]
struct CCall<'a> {
    operation: *const c_char,
    argument: unsafe extern "C" fn(&CCall<'_>, *const c_char, u32, &mut i64, &mut *const c_char),

    request: &'a Request,
    /// The strings that the library has received. They must stay valid until the end of the step.
    texts: RefCell<Vec<CString>>,
    /// The first lookup with an invalid name or kind.
    mistake: RefCell<Option<AdapterError>>,
}

/// Calls `step` with a pointer to an `mf_call`. Fails if the library makes an invalid argument
/// lookup.
pub(super) fn with_c_call(
    request: &Request,
    step: impl FnOnce(*const c_void),
) -> Result<(), AdapterError> {
    let operation = CString::new(request.name()).expect("names have no NUL bytes");
    let call = CCall {
        operation: operation.as_ptr(),
        argument,
        request,
        texts: RefCell::default(),
        mistake: RefCell::default(),
    };

    step((&raw const call).cast());
    call.mistake.into_inner().map_or(Ok(()), Err)
}

/// Implements `mf_call.argument`.
///
/// # Safety
///
/// `name` must point to a NUL-terminated string.
unsafe extern "C" fn argument(
    call: &CCall<'_>,
    name: *const c_char,
    kind: u32,
    number: &mut i64,
    text: &mut *const c_char,
) {
    // SAFETY: the caller guarantees it.
    let name = unsafe { CStr::from_ptr(name) }.to_string_lossy();

    let found = if kind == TEXT {
        call.text(&name).map(|found| *text = found)
    } else {
        call.number(&name, kind).map(|found| *number = found)
    };
    if let Err(error) = found {
        call.mistake.borrow_mut().get_or_insert(error);
    }
}

impl CCall<'_> {
    fn text(&self, name: &str) -> Result<*const c_char, AdapterError> {
        let text: String = self.request.argument(name)?;
        let text = CString::new(text)
            .map_err(|_| AdapterError(format!("the argument `{name}` contains a NUL byte")))?;

        let mut texts = self.texts.borrow_mut();
        texts.push(text);
        Ok(texts[texts.len() - 1].as_ptr())
    }

    fn number(&self, name: &str, kind: u32) -> Result<i64, AdapterError> {
        let request = self.request;
        match kind {
            BOOL => Ok(request.argument::<bool>(name)?.into()),
            INT => request.argument(name),
            NODE => Ok(request.argument::<NodeId>(name)?.0.into()),
            NIL => Ok((request.argument::<Value>(name)? == Value::NIL).into()),
            _ => Err(AdapterError(format!(
                "the adapter reads the argument `{name}` as kind {kind}: expected MF_BOOL, \
                 MF_INT, MF_NODE or MF_NIL\n\
                 help: read a string with `mf_text_argument`"
            ))),
        }
    }
}
