// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>An operation on an object with a version: a read, or an update that contains the version on which it is based.</summary>
/// <param name="Key">The name of the object.</param>
/// <param name="IsUpdate">True for an update, false for a read.</param>
/// <param name="BasedOn">The version on which the update is based.</param>
/// <param name="Value">The new value.</param>
public readonly record struct VersionedInput(string Key, bool IsUpdate, ulong BasedOn = 0, long Value = 0);
