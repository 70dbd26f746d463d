// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>An operation on one register.</summary>
/// <param name="Key">The name of the register.</param>
/// <param name="Action">The kind of operation.</param>
/// <param name="Value">The new value.</param>
/// <param name="Expected">The expected value, for a compare-and-set.</param>
internal readonly record struct RegisterInput(string Key, RegisterAction Action, long Value = 0, long Expected = 0);
