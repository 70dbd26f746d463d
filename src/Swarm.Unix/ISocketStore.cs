// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Unix.Internal;

/// <summary>
/// Keeps listening sockets open while a process restarts. New connections wait in the kernel meanwhile. The store owns its sockets: never
/// dispose one, because .NET can then end it for all processes. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ISocketStore
{
    /// <summary>Finds the socket that the previous process has added for an address. Null if there is none.</summary>
    Socket? Find(IPEndPoint address);

    /// <summary>Keeps a socket for the next process.</summary>
    /// <exception cref="IOException">The store cannot be reached. The caller still owns the socket.</exception>
    void Add(IPEndPoint address, Socket socket);
}
