// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>Keeps a sandbox's programs frozen until it is disposed, which is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IFreeze : IDisposable
{
    /// <summary>Lets the programs continue. Throws if they already have, in which case the captures don't match.</summary>
    Task EndAsync(CancellationToken cancellationToken);
}
