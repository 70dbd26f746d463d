// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>Specifies how to handle a connection to a manager's gossip port.</summary>
internal enum IntroductionResult
{
    /// <summary>Forward the connection, and call <see cref="WorkerIntroduction.Close"/> when it closes.</summary>
    Accepted,

    /// <summary>The address matches no known worker, but may belong to one that just joined.</summary>
    Unknown,

    /// <summary>Too many connections are open. Reset this one, and the worker will retry.</summary>
    TooManyConnections,
}
