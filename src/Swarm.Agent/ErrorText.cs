// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Agent;

/// <summary>Gets the texts of errors for logs and statuses.</summary>
internal static class ErrorText
{
    /// <summary>Gets the message of an error. For a failed call, this is the reason without the details of gRPC.</summary>
    public static string Of(Exception error) => error is RpcException rpc ? RpcErrors.ToSwarmException(rpc).Message : error.Message;
}
