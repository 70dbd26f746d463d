// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc.Server.Http2;

/// <summary>Thrown if a client sends data that is not valid HTTP/2. The connection must be closed.</summary>
internal sealed class HpackException(string message) : Exception(message);
