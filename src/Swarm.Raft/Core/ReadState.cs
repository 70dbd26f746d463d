// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A confirmed read, which the application can serve once it has applied the log up to the given index (thesis §6.4).</summary>
/// <param name="Index">The index that must be applied first.</param>
/// <param name="Context">The data that was passed to <see cref="RawNode.ReadIndex"/>.</param>
public readonly record struct ReadState(ulong Index, ReadOnlyMemory<byte> Context);
