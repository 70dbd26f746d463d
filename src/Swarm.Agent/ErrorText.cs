// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Agent.Internal;

/// <summary>Gets the texts of errors for logs and statuses.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ErrorText
{
    /// <summary>Gets the message of an error. For a failed call, this is the reason without the details of gRPC.</summary>
    public static string Of(Exception error) => error is RpcException rpc ? RpcErrors.ToSwarmException(rpc).Message : error.Message;
}
