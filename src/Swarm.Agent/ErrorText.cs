// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Agent;

/// <summary>Formats exceptions for logs and status messages.</summary>
internal static class ErrorText
{
    /// <summary>Gets an exception's message, omitting the gRPC details of a failed RPC.</summary>
    public static string Of(Exception error) => error is RpcException rpc ? RpcErrors.ToSwarmException(rpc).Message : error.Message;
}
