// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Dashboard.Login;

/// <summary>
/// Validates the sessions of users who signed in with a client file. A session becomes invalid when its client is revoked or expires.
/// Thread-safe.
/// </summary>
/// <param name="client">The cluster client.</param>
internal sealed class ClientSessions(SwarmClient client, TimeProvider time)
{
    /// <summary>The claim that holds the client ID. Absent if the link was created locally on a manager.</summary>
    public const string ClientClaim = "swarm.dashboard.client";

    /// <summary>How often an open stream's session is revalidated.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    // Accept stale reads so that users keep read access after quorum is lost. Writes need quorum anyway.
    private readonly SwarmClient _client = client.AllowStaleReads();

    /// <summary>Finds a client by ID.</summary>
    /// <returns>The client, or null if it was revoked or has expired.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public async Task<ClientInfo?> FindAsync(string id, CancellationToken cancellationToken) =>
        (await _client.Clients.ListAsync(cancellationToken)).FirstOrDefault(c => c.Id == id && c.ExpiresAt.ToTime() > time.GetUtcNow());

    /// <summary>Checks whether a user may continue to use a session.</summary>
    /// <returns>False if the user's client was revoked or has expired.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public async Task<bool> IsValidAsync(ClaimsPrincipal user, CancellationToken cancellationToken) =>
        user.FindFirst(ClientClaim) is not { } id || await FindAsync(id.Value, cancellationToken) is not null;

    /// <summary>Cancels a stream when its user's session becomes invalid.</summary>
    /// <returns>A task that completes when monitoring stops and never faults.</returns>
    public async Task FollowAsync(ClaimsPrincipal user, CancellationTokenSource stream)
    {
        CancellationToken end = stream.Token;
        while (user.HasClaim(static c => c.Type == ClientClaim) && !end.IsCancellationRequested)
        {
            await Task.Delay(CheckInterval, time, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                if (!end.IsCancellationRequested && !await IsValidAsync(user, end))
                {
                    await stream.CancelAsync();
                }
            }
            catch (Exception e) when (e is SwarmException or OperationCanceledException)
            {
                // Either the stream was canceled, or no manager responded and the next check will retry.
            }
        }
    }
}
