// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Reads the index of <see cref="ClaimController"/> between two of its turns. Thread-safe.</summary>
internal sealed class IndexReader(FeatureContext feature, TimeProvider time)
{
    private static readonly TimeSpan LoadCheckInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Runs a function that is short, and copies what it returns. A new leader first reads all claims.</summary>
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
