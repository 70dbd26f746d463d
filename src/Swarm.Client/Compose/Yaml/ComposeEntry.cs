// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>A key of a mapping, and its value. Immutable.</summary>
/// <param name="Key">The key.</param>
/// <param name="At">The place of the key.</param>
/// <param name="Value">The value.</param>
internal sealed record ComposeEntry(string Key, ComposePosition At, ComposeNode Value);
