// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// A logical connection to a node that opens and replaces network connections as needed. Disposing it aborts in-flight calls. Thread-safe.
/// </summary>
public interface IRpcConnection : IAsyncDisposable
{
    /// <summary>Gets the call invoker for generated clients.</summary>
    CallInvoker Invoker { get; }

    /// <summary>
    /// Gets a counter that increments when new calls switch to a new network connection because this node's credentials changed or the
    /// server's certificate expired. In-flight calls stay on the old connection, so reopen long-lived streams when this value changes.
    /// Always 0 for connections without certificates.
    /// </summary>
    int Generation => 0;
}
