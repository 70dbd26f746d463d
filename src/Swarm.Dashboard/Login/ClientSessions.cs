// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Dashboard.Login;

/// <summary>
/// Checks the sessions of people who signed in with a client file. Such a session ends when its client is revoked or expires. Thread-safe.
/// </summary>
/// <param name="client">Calls the managers.</param>
internal sealed class ClientSessions(SwarmClient client, TimeProvider time)
{
    /// <summary>The claim with the id of the client. Sessions of links from the manager's own machine do not have it.</summary>
    public const string ClientClaim = "swarm.dashboard.client";

    /// <summary>The time between two checks of an open stream.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);

    // A person who could read before the managers lost their majority can still read afterwards. Changes need a majority anyway.
    private readonly SwarmClient _client = client.AcceptEarlierState();

    /// <summary>Gets a client.</summary>
    /// <returns>The client. Null if it was revoked or has expired.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public async Task<ClientInfo?> FindAsync(string id, CancellationToken cancellationToken) =>
        (await _client.Clients.ListAsync(cancellationToken)).FirstOrDefault(c => c.Id == id && c.ExpiresAt.ToTime() > time.GetUtcNow());

    /// <summary>Checks whether a user may continue to use a session.</summary>
    /// <returns>False if the client of the user was revoked or has expired.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public async Task<bool> IsValidAsync(ClaimsPrincipal user, CancellationToken cancellationToken) =>
        user.FindFirst(ClientClaim) is not { } id || await FindAsync(id.Value, cancellationToken) is not null;

    /// <summary>Cancels a stream when the session of its user ends.</summary>
    /// <returns>Completes when the stream has ended. Never fails.</returns>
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
                // The stream has ended, or no manager responds. Then the next check decides.
            }
        }
    }
}
