// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>The costs of some work on a leader.</summary>
/// <param name="Bytes">The allocated bytes.</param>
/// <param name="Reads">The number of objects that the controllers read. 0 if they are not counted.</param>
/// <param name="Actions">The number of actions in the log.</param>
internal readonly record struct Costs(long Bytes, long Reads, long Actions);
