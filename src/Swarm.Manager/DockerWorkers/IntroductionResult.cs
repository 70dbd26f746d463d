// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Specifies how to handle a connection to a manager's gossip port.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum IntroductionResult
{
    /// <summary>Forward the connection, and call <see cref="WorkerIntroduction.Close"/> when it closes.</summary>
    Accepted,

    /// <summary>The address matches no known worker, but may belong to one that just joined.</summary>
    Unknown,

    /// <summary>Too many connections are open. Reset this one, and the worker will retry.</summary>
    TooManyConnections,
}
