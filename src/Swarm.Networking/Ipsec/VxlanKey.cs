// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipsec;

/// <summary>A key shared by all hosts on an encrypted network.</summary>
/// <param name="Tag">The key's identifier, which must be the same on all hosts and unique among the keys in use.</param>
/// <param name="Value">The AES key: 16, 24 or 32 random bytes.</param>
public sealed record VxlanKey(uint Tag, ReadOnlyMemory<byte> Value);
