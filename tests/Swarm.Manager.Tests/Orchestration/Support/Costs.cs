// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>The cost of some work on a leader.</summary>
/// <param name="Bytes">The number of bytes allocated.</param>
/// <param name="Reads">The number of objects the controllers read, or 0 if reads are not counted.</param>
/// <param name="Actions">The number of actions in the log.</param>
internal readonly record struct Costs(long Bytes, long Reads, long Actions);
