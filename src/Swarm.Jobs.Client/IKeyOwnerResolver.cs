// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Jobs.Internal;

/// <summary>Resolves a key to its owner's web endpoint, for service discovery. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IKeyOwnerResolver
{
    /// <summary>Gets the node's clock.</summary>
    TimeProvider Time { get; }

    /// <summary>Gets how long it takes to reassign a key after its host is lost.</summary>
    TimeSpan FailoverTime { get; }

    /// <summary>Gets the owner's scheme, address and port. Makes a remote call only if the owner is unknown.</summary>
    /// <exception cref="SwarmException">
    /// NotFound: the key does not exist. Unavailable: it currently has no owner with a web server.
    /// </exception>
    ValueTask<Uri> ResolveAsync(string claimId, CancellationToken cancellationToken);
}
