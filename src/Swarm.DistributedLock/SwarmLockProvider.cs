// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Medallion.Threading;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Swarm.DistributedLock;

/// <inheritdoc/>
internal sealed class SwarmLockProvider(IClusterLocks locks, ILogger<SwarmLockProvider> logger) : IDistributedLockProvider
{
    public IDistributedLock CreateLock(string name)
    {
        ArgumentNullException.ThrowIfNull(name);

        // The interface allows arbitrary names, so hash any that aren't valid keys.
        string safeName = ClaimIds.IsValidKey(name)
            ? name
            : Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(name.AsSpan())));
        return new SwarmLock(safeName, locks, logger);
    }
}
