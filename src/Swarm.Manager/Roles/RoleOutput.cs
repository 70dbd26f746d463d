// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>An output of <see cref="RoleCore"/>. <see cref="RoleManager"/> executes it.</summary>
internal abstract record RoleOutput : ReactorOutput
{
    /// <summary>Write the role of a node, if it is still the desired role.</summary>
    public sealed record Write(string NodeId, NodeRole Role) : RoleOutput;

    /// <summary>Make a worker the desired role of a node that is no longer a member.</summary>
    public sealed record Demote(string NodeId) : RoleOutput;

    /// <summary>Request that a demoted node renews its certificate. It then gets the certificate of a worker.</summary>
    public sealed record RenewCertificate(string NodeId) : RoleOutput;

    /// <summary>Let the member of a node vote, if it has received the log. Then report the result.</summary>
    public sealed record AddVote(string NodeId) : RoleOutput;

    /// <summary>Remove the member of a node from the Raft group, before the role changes.</summary>
    public sealed record Remove(string NodeId) : RoleOutput;
}
