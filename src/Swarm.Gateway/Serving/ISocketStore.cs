// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Keeps listening sockets open across a process restart, during which the kernel queues new connections. The store owns its sockets. Never
/// dispose one, because .NET may shut it down for every process that shares it. Implementations are not thread-safe.
/// </summary>
internal interface ISocketStore
{
    /// <summary>Returns the socket that the previous process stored for an address, or null if there is none.</summary>
    Socket? Find(IPEndPoint address);

    /// <summary>Stores a socket for reuse after a restart.</summary>
    /// <exception cref="IOException">The store cannot be reached. The caller still owns the socket.</exception>
    void Add(IPEndPoint address, Socket socket);
}
