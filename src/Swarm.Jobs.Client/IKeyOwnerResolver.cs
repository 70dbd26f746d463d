// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Finds the web server of the owner of a key, for service discovery. Thread-safe.</summary>
public interface IKeyOwnerResolver
{
    /// <summary>Gets the clock of the node.</summary>
    TimeProvider Time { get; }

    /// <summary>Gets the time in which a key gets a new owner after the loss of its host.</summary>
    TimeSpan FailoverTime { get; }

    /// <summary>Gets the scheme, the address and the port. It needs a call only if no owner is known.</summary>
    /// <exception cref="SwarmException">NotFound: the key does not exist. Unavailable: it has no owner with a web server now.</exception>
    ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken);
}
