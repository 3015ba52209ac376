//! A minimal schemaless Protocol Buffers decoder, for the mock trace collector.

/// The value of one protobuf field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Value<'a> {
    Number(u64),
    /// A length-delimited value: a string, bytes or a nested message.
    Bytes(&'a [u8]),
}

/// Decodes a message into field numbers and values. Returns `None` if it is malformed.
pub fn fields(mut rest: &[u8]) -> Option<Vec<(u64, Value<'_>)>> {
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let tag = varint(&mut rest)?;
        let value = match tag & 7 {
            0 => Value::Number(varint(&mut rest)?),
            1 => Value::Number(u64::from_le_bytes(take(&mut rest, 8)?.try_into().ok()?)),
            2 => {
                let length = varint(&mut rest)?.try_into().ok()?;
                Value::Bytes(take(&mut rest, length)?)
            }
            5 => Value::Number(u32::from_le_bytes(take(&mut rest, 4)?.try_into().ok()?).into()),
            _ => return None,
        };
        fields.push((tag >> 3, value));
    }
    Some(fields)
}

/// Returns the length-delimited values of the field `number` in a message.
pub fn parts(message: &[u8], number: u64) -> Vec<&[u8]> {
    let parts = fields(message).unwrap().into_iter().filter_map(|field| match field {
        (it, Value::Bytes(bytes)) if it == number => Some(bytes),
        _ => None,
    });
    parts.collect()
}

/// Returns every integer in a message, recursing into any bytes that parse as a nested message.
pub fn numbers(message: &[u8]) -> Vec<u64> {
    let fields = fields(message).unwrap_or_default().into_iter();
    let numbers = fields.flat_map(|(_, value)| match value {
        Value::Number(number) => vec![number],
        Value::Bytes(bytes) => numbers(bytes),
    });
    numbers.collect()
}

/// Converts bytes to text, replacing invalid UTF-8.
pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn varint(rest: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let byte = take(rest, 1)?[0];
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

fn take<'a>(rest: &mut &'a [u8], length: usize) -> Option<&'a [u8]> {
    let (taken, left) = rest.split_at_checked(length)?;
    *rest = left;
    Some(taken)
}
