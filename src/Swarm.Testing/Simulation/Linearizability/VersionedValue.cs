// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>A value with its version. Every update increases the version.</summary>
/// <param name="Version">The version; 0 before the first update.</param>
/// <param name="Value">The value.</param>
public readonly record struct VersionedValue(ulong Version, long Value);
