// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The permissions of the viewer.</summary>
/// <param name="User">The name of the user. Null if the application has no names.</param>
/// <param name="CanChange">True if the viewer may change the cluster and open shells.</param>
internal sealed record AccessInfo(string? User, bool CanChange)
{
    /// <summary>Gets whether the viewer signed in with a link. Then the page can delete the session.</summary>
    public bool CanSignOut { get; init; }
}

/// <summary>The request that uses a link to sign in.</summary>
internal sealed record LoginRequest(string Code = "");
