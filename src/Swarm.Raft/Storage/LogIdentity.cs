// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Identifies the member that owns a log. It is stored in the log to detect use of the wrong directory.</summary>
/// <param name="Group">The group name, up to 256 characters long.</param>
/// <param name="Member">The nonzero member id (<see cref="RaftOptions.Id"/>).</param>
public sealed record LogIdentity(string Group, ulong Member);
