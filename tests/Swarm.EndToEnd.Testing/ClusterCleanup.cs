// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Testing;

/// <summary>Removes what a test created, so that the next test can use the same cluster.</summary>
public static class ClusterCleanup
{
    /// <summary>Removes all services, waits for their tasks to stop, and then removes all secrets and configs.</summary>
    /// <param name="client">The cluster client.</param>
    public static async Task RemoveAllAsync(SwarmClient client)
    {
        var wait = new ServiceWaitOptions { Timeout = TestLimits.Hang };
        foreach (Service service in await client.Services.ListAsync())
        {
            await IgnoreMissingAsync(() => client.Services.RemoveAsync(service.Id, wait));
        }

        foreach (Secret secret in await client.Secrets.ListAsync())
        {
            await IgnoreMissingAsync(() => client.Secrets.RemoveAsync(secret.Id));
        }

        foreach (Config config in await client.Configs.ListAsync())
        {
            await IgnoreMissingAsync(() => client.Configs.RemoveAsync(config.Id));
        }
    }

    // Managers remove some objects automatically, such as old versions of a secret.
    private static async Task IgnoreMissingAsync(Func<Task> remove)
    {
        try
        {
            await remove();
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            // Already removed.
        }
    }
}
