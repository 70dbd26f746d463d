// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A piece of a program's output.</summary>
/// <param name="IsError">Whether it was written to standard error.</param>
/// <param name="Bytes">The exact bytes, which can end in the middle of a line or a character.</param>
/// <param name="Text">The bytes decoded as UTF-8. A character that spans two chunks belongs to the second.</param>
public readonly record struct OutputChunk(bool IsError, ReadOnlyMemory<byte> Bytes, string Text);
