// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A confirmed read. The program can execute it when all entries up to an index are applied (thesis §6.4).</summary>
/// <param name="Index">The last entry that must be applied first.</param>
/// <param name="Context">The data that was passed to <see cref="RawNode.ReadIndex"/>.</param>
public readonly record struct ReadState(ulong Index, ReadOnlyMemory<byte> Context);
