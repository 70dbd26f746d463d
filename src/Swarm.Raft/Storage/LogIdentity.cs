// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>The owner of a log. It is written into the log once, so that the use of a wrong directory is detected.</summary>
/// <param name="Group">The name of the group: any text of up to 256 characters.</param>
/// <param name="Member">The id of the member (<see cref="RaftOptions.Id"/>); not 0.</param>
public sealed record LogIdentity(string Group, ulong Member);
