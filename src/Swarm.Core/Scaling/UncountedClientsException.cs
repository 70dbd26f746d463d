// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>A source cannot count its clients. The clients that wait still start their services.</summary>
/// <param name="waiting">The ids of the services for which a client waits.</param>
/// <param name="cause">The reason why the numbers are not known.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class UncountedClientsException(IReadOnlyCollection<string> waiting, Exception cause) : IOException(cause.Message, cause)
{
    /// <summary>Gets the ids of the services for which a client waits.</summary>
    public IReadOnlyCollection<string> Waiting => waiting;
}
