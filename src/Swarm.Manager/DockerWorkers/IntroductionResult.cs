// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>The decision about a connection to the gossip port of a manager.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum IntroductionResult
{
    /// <summary>Forward the connection, and report its end with <see cref="WorkerIntroduction.Close"/>.</summary>
    Accepted,

    /// <summary>No known worker has this address. A new worker may become known soon.</summary>
    Unknown,

    /// <summary>Too many connections are open. Reset this connection: the worker tries again.</summary>
    TooManyConnections,
}
