// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The decision about a connection to the gossip port of a manager.</summary>
internal enum IntroductionResult
{
    /// <summary>Forward the connection, and report its end with <see cref="WorkerIntroduction.Close"/>.</summary>
    Accepted,

    /// <summary>No known worker has this address. A new worker may become known soon.</summary>
    Unknown,

    /// <summary>Too many connections are open. Reset this connection: the worker tries again.</summary>
    TooManyConnections,
}
