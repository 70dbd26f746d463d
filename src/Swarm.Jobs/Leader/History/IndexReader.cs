// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Reads the <see cref="ClaimController"/> index between controller turns. Thread-safe.</summary>
internal sealed class IndexReader(FeatureContext feature, TimeProvider time)
{
    private static readonly TimeSpan LoadCheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs a callback once the leader has loaded all claims. The callback must be quick and copy any data it returns.</summary>
    /// <exception cref="SwarmException">This manager is not the leader.</exception>
    public async Task<T> ReadAsync<T>(Func<ClaimIndex, IStoreReader, T> read)
        where T : class
    {
        while (true)
        {
            T? result = await feature.InspectAsync<ClaimController, T?>(
                (controller, head) => controller.Index is { IsLoaded: true } index ? read(index, head) : null
            );
            if (result is not null)
            {
                return result;
            }

            await Task.Delay(LoadCheckInterval, time);
        }
    }
}
