// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.EngineApi.Http;

/// <summary>Converts manager errors into Docker's format, including the gRPC prefix that clients match on.</summary>
internal static class EngineErrors
{
    /// <summary>Maps an exception to an error response.</summary>
    /// <param name="error">An exception thrown by a route handler.</param>
    /// <returns>The response, or null if the exception is unexpected and indicates a bug.</returns>
    public static EngineApiException? Find(Exception error) =>
        error switch
        {
            EngineApiException known => known,
            RpcException failed => Convert(RpcErrors.ToSwarmException(failed)),
            SwarmException rejected => Convert(rejected),
            BadHttpRequestException bad => new EngineApiException(bad.StatusCode, bad.Message),
            _ => null,
        };

    /// <summary>Creates an error in Docker's gRPC error format.</summary>
    /// <param name="code">The gRPC code, which also determines the HTTP status.</param>
    /// <param name="text">The message that follows the prefix.</param>
    public static EngineApiException Create(StatusCode code, string text) =>
        new(GetStatus(code), $"rpc error: code = {(code == StatusCode.Cancelled ? "Canceled" : code.ToString())} desc = {text}");

    // Most manager errors already match SwarmKit's. These need a different code or message.
    private static EngineApiException Convert(SwarmException error) =>
        (error.Reason, error.Arguments) switch
        {
            ("name-free", ["network", var name]) => EngineApiException.Conflict($"network with name {name} already exists"),
            ("name-free", [("secret" or "config") and var kind, var name]) => Create(
                StatusCode.AlreadyExists,
                $"{kind} {name} already exists"
            ),
            ("network-in-use", [_, var kind, var user, _, var network]) => Create(
                StatusCode.FailedPrecondition,
                $"network {network} is in use by {kind} {user}"
            ),
            _ when error.Code == SwarmErrorCode.OutOfSequence || error.Reason == RetryProtocol.NoLeaderReason => Create(
                StatusCode.Unknown,
                error.Message
            ),
            _ => DockerErrorMessages.Find(error) ?? Create(GetCode(error), error.Message),
        };

    // SwarmKit managers don't send our error code trailer, so use their gRPC status as is.
    private static StatusCode GetCode(SwarmException error) =>
        error.InnerException is RpcException failed
        && failed.Trailers.GetValue(RpcErrors.CodeTrailer) is null
        && !RpcErrors.IsTransportError(failed)
            ? failed.StatusCode
            : RpcErrors.ToStatusCode(error.Code);

    private static int GetStatus(StatusCode code) =>
        code switch
        {
            StatusCode.InvalidArgument or StatusCode.FailedPrecondition or StatusCode.OutOfRange => StatusCodes.Status400BadRequest,
            StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
            StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
            StatusCode.NotFound => StatusCodes.Status404NotFound,
            StatusCode.AlreadyExists => StatusCodes.Status409Conflict,
            StatusCode.Unimplemented => StatusCodes.Status501NotImplemented,
            StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
            _ => StatusCodes.Status500InternalServerError,
        };
}
