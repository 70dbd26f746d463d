// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The current user's permissions.</summary>
/// <param name="User">The user name, or null if the application does not provide one.</param>
/// <param name="CanChange">Whether the user may modify the cluster and open shells.</param>
internal sealed record AccessInfo(string? User, bool CanChange)
{
    /// <summary>Gets whether the dashboard can sign the user out, which requires that they signed in with a link.</summary>
    public bool CanSignOut { get; init; }

    /// <summary>Gets whether the user may read job data and error messages.</summary>
    public bool CanReadArguments { get; init; }
}

/// <summary>The anti-forgery token for the <c>Swarm-Page</c> header. Other sites cannot read it.</summary>
internal sealed record PageToken(string Token);

/// <summary>A request to redeem a sign-in link.</summary>
internal sealed record LoginRequest(string Code = "");

/// <summary>The session that a sign-in link has opened.</summary>
internal sealed record LoginResponse(string AccessToken);
