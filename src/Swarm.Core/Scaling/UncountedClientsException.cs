// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>Thrown when a traffic source cannot count its clients. Services with waiting clients are still started.</summary>
/// <param name="waiting">The IDs of the services that have waiting clients.</param>
/// <param name="cause">The error that prevented counting.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class UncountedClientsException(IReadOnlyCollection<string> waiting, Exception cause) : IOException(cause.Message, cause)
{
    /// <summary>Gets the IDs of the services that have waiting clients.</summary>
    public IReadOnlyCollection<string> Waiting => waiting;
}
